# shellcheck shell=bash disable=SC2154 # the variables come from lib.sh, which sources this file
# With CLUSTER=N, the broker of a suite is the first of N brokers on etcd and MinIO.
# Without it, these functions do nothing. FAST_COMMITS=1 turns fast commits on.
cluster_flags=() store_flags=() peer_pids=() peer_http='' stores_pid='' copied_bytes=0

single_node() { [ -z "${CLUSTER:-}" ]; }

# await_line PID FILE TEXT: exits unless the process writes TEXT to FILE.
await_line() {
  for _ in $(seq 3600); do
    grep -qs "$3" "$2" && return
    kill -0 "$1" 2>/dev/null || break
    sleep 0.05
  done
  cat "$2" >&2
  exit 1
}

start_stores() {
  single_node && return
  go build -C "$root" -ldflags=-s -o "$work/localcluster" ./test/localcluster || exit 1
  KAASD_CACHE=$cache "$work/localcluster" -brokers 0 >"$work/stores.log" 2>&1 &
  stores_pid=$!
  disown # suites wait for all their jobs
  await_line "$stores_pid" "$work/stores.log" Ctrl-C
  read -ra store_flags < <(sed -n 's/^store flags: //p' "$work/stores.log")
}

stop_stores() { [ -z "$stores_pid" ] || kill "$stores_pid"; }

# select_cluster DIR: sets cluster_flags. A new data directory gets a new cluster.
select_cluster() {
  single_node && return
  [ -d "$1" ] || echo "suite-$RANDOM$RANDOM" >"$1.prefix"
  cluster_flags=("${store_flags[@]}" --cluster-prefix "$(<"$1.prefix")" --cluster-listen 127.0.0.1:0 --cluster-checkpoint-interval 5s)
  [ -z "${FAST_COMMITS:-}" ] || cluster_flags+=(--cluster-fast-commit-rate 1MiB)
}

has_fast_commits() { ! single_node && [ -n "${FAST_COMMITS:-}" ]; }

# count_copies: adds what the running brokers have committed through etcd to copied_bytes.
count_copies() {
  local address bytes
  has_fast_commits && [ -n "$broker_pid" ] || return 0
  for address in "$http" $peer_http; do
    bytes=$(curl -s --max-time 10 "http://$address/metrics" |
      awk '$1 == "kaasd_cluster_committed_bytes_total{path=\"etcd\"}" { printf "%.0f", $2 }')
    copied_bytes=$((copied_bytes + ${bytes:-0}))
  done
}

# check_copies: fails a suite that passed with fast commits only because it made no copies.
check_copies() {
  has_fast_commits || return 0
  count_copies
  has "$copied_bytes bytes were committed through etcd" "$copied_bytes" '^[1-9]'
}

# start_peers FLAGS...: starts brokers 2 to N and lists their HTTP addresses in peer_http.
start_peers() {
  local id address
  for ((id = 2; id <= ${CLUSTER:-0}; id++)); do
    address=127.0.0.1:$(free_port)
    rm -f "$work/broker-$id.log"
    env "${namespace_env[@]}" "$kaasd" start --node-id "$id" --listeners PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0 --http-listen "$address" --data-dir "$data.$id" \
      --sasl-enabled-mechanisms PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 "${cluster_flags[@]}" "$@" >"$work/broker-$id.log" 2>&1 &
    peer_pids+=($!) peer_http+=" $address"
    await_line $! "$work/broker-$id.log" 'kaasd ready'
  done
}

stop_peers() {
  [ ${#peer_pids[@]} -gt 0 ] || return 0
  kill "${peer_pids[@]}"
  wait "${peer_pids[@]}"
  peer_pids=() peer_http=''
}
