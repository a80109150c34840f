#!/bin/bash
# Runs the checks that take too long for .ci/full, and prints the result of each part when it ends.
# A part's output goes to dist/soak/PART.log. The exit status is 1 if any part failed.
# A part that cannot have its sandbox, create a cgroup or mount an image is reported as SKIP.
#
#   SUITES="race floods"   parts to run (default: all)
#   SOAK=long              more seeds and faults, long fuzzing, and more parts
#   FUZZ_TIME=30s          time for each fuzz target (default: 3s, or 2m with SOAK=long)
#   JOBS=2                 parts that run at once, of those that mostly wait
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
length=${SOAK:-1} logs=dist/soak
unset SOAK # each part says whether it wants the long variants of its tests
export ALL_CLIENTS=1

# These mostly wait, so they share the machine. The longest come first.
shared='cluster-clients fast-clients matrix namespace-clients old-tools hosts docker systemd team-tools'
# These need every core, or measure time.
alone='kubelet differential drills power-cuts rates goodput links container mixed tests race go-suite cluster-faults restarts proxy fast-faults fast-latency fast-etcd neighbors other-stores arm64 dist publish floods logincost fetch-cost fuzz'
rate_seconds=10 fuzz_time=3s
if [ "$length" = long ]; then
  alone+=' fixed-settings flakes'
  rate_seconds=60 fuzz_time=2m
fi
parts=${SUITES:-$shared $alone}
unset SUITES

# e2e PACKAGES ARGS...: runs Go tests under test/e2e with their long variants.
e2e() { SOAK=$length PACKAGES=$1 scripts/go-suite.sh -timeout 3h "${@:2}"; }
# These tests of cluster mode are parts of their own.
own_parts='SeparateHosts|EtcdLevelsOff|RealClientsWhile|DefaultConsumersWhile|QuietTeamBeside|DefaultClientsThrough|KafkaJSConsumers'
cluster_faults() { e2e "./test/e2e/cluster $*" -skip "$own_parts"; }

run_part() {
  case $1 in
  tests) SOAK=$length go test -timeout 2h ./... ;;
  flakes) go run ./scripts/flakes -runs 300 ./... ;;
  race) SLOW=1 scripts/race.sh ;;
  go-suite) e2e "$(go list -tags e2e ./test/e2e/... | grep -Ev '/(arm64|cluster|container|differential|docker|drills|goodput|kubelet|powercut|proxy|teamtools)$' | xargs)" ;;
  goodput) e2e ./test/e2e/goodput -skip 'Impatient|MixedLoad|TableOfLinks' ;;
  links) e2e ./test/e2e/goodput -run TableOfLinks ;;
  mixed) e2e ./test/e2e/goodput -run MixedLoad ;;
  power-cuts) e2e ./test/e2e/powercut ;;
  docker) e2e ./test/e2e/docker -run TestDocker ;;
  publish) e2e ./test/e2e/docker -run TestPublish ;;
  systemd) e2e ./test/e2e/docker -run TestSystemd ;;
  differential | arm64 | container | drills | kubelet | proxy) e2e "./test/e2e/$1" ;;
  team-tools) e2e ./test/e2e/teamtools ;;
  hosts) e2e ./test/e2e/cluster -run SeparateHosts ;;
  cluster-faults) cluster_faults ;;
  restarts) e2e ./test/e2e/cluster -run 'DefaultClientsThrough|KafkaJSConsumers' ;;
  fast-faults) FAST_COMMITS=1 e2e ./test/e2e/cluster -skip "$own_parts|TestFastCommits" ;;
  fast-clients) FAST_COMMITS=1 SOAK=1 scripts/cluster-clients.sh ;;
  fast-etcd) e2e ./test/e2e/cluster -run EtcdLevelsOff ;;
  fast-latency) e2e ./test/e2e/cluster -run 'RealClientsWhile|DefaultConsumersWhile' ;;
  neighbors) e2e ./test/e2e/cluster -run QuietTeamBeside ;;
  fixed-settings) TEST_SETTINGS=fixed cluster_faults ;;
  other-stores) TEST_SETTINGS=fixed TEST_ETCD=3.6 TEST_S3=seaweedfs cluster_faults ./test/e2e/cluster/stores ;;
  cluster-clients | namespace-clients) SOAK=1 "scripts/$1.sh" ;;
  old-tools) VERSIONS='4.0.0 4.4.0' SUITES='groups clients tls tools kafka-acls kafka-configs smoke' scripts/e2e.sh ;;
  dist) make dist && make vulncheck ARCHIVES="dist/kaasd_$(make -s version)_*.tar.gz" ;;
  rates) RATE_SECONDS=$rate_seconds LEVEL_SECONDS=$rate_seconds scripts/rates.sh ;;
  matrix | floods | logincost) "scripts/$1.sh" ;;
  fetch-cost) make bench-compare ARGS='-workloads librdkafka-group -brokers kaasd,kafka -length 5s -max-cpu 1.25' ;;
  fuzz) scripts/fuzz.sh "${FUZZ_TIME:-$fuzz_time}" ;;
  esac
}

report_part() {
  local start=$SECONDS result=PASS
  run_part "$1" >"$logs/$1.log" 2>&1 || result=FAIL
  if [ $result = PASS ] && grep -Eq 'a sandbox needs root|allows no (sandbox|container)|image needs root|cannot mount an image' "$logs/$1.log"; then result=SKIP; fi
  echo "$result  $1 ($((SECONDS - start)) s)" | tee -a "$results"
  [ $result = PASS ] || echo "      see $logs/$1.log"
}

for part in $parts; do
  if [[ " $shared $alone fixed-settings flakes " != *" $part "* ]]; then
    echo "SUITES: $part is not a part of the soak; choose from: $shared $alone" >&2
    exit 2
  fi
done
SOAK=1 scripts/install.sh && scripts/clients/build.sh && mkdir -p $logs || exit 1
results=$(mktemp)
trap 'rm -f "$results"' EXIT
for part in $parts; do
  if [[ " $shared " == *" $part "* ]]; then
    while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-2}" ]; do wait -n; done
    report_part "$part" &
  else
    wait
    report_part "$part"
  fi
done
wait
passed=$(grep -c '^PASS' "$results") failed=$(grep -c '^FAIL' "$results") skipped=$(grep -c '^SKIP' "$results")
printf '\n%d passed, %d failed, %d skipped in %d minutes\n' "$passed" "$failed" "$skipped" $((SECONDS / 60))
[ "$failed" -eq 0 ]
