#!/bin/bash
# Attacks on the real binary, each beside the same on a plain TCP sink: what they
# cost a client that behaves, and in memory. ATTACKS=silence,bombs runs some of
# them, FLOOD_SECONDS=8 each, FLOOD_CONNECTIONS=10000 where they are held.
. "$(dirname "$0")/lib.sh"
cd "$root" || exit 1
ulimit -n "$(ulimit -Hn)"
go build -o "$work/flood" ./test/stress/flood || exit 1
args=(--kaasd "$kaasd" --time "${FLOOD_SECONDS:-8}s" --connections "${FLOOD_CONNECTIONS:-10000}" --only "${ATTACKS:-}")
promise="no attack gives others an error or a p99 latency above 350 ms, or takes more than 200 MB"
if "$work/flood" "${args[@]}" 2>"$work/faults"; then
  pass "$promise"
else
  fail "$promise" "$(cat "$work/faults")"
fi
total
