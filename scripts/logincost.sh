#!/bin/bash
# The processor time that a SCRAM-SHA-512 log-in costs the broker with all its
# requests, above that of a connection on which nothing is said: at most 1.5 times
# that of three ApiVersions requests.
. "$(dirname "$0")/lib.sh"
cd "$root" || exit 1
go build -o "$work/flood" ./test/stress/flood || exit 1
if "$work/flood" cost --kaasd "$kaasd" 2>"$work/faults"; then
  pass "a login costs the broker at most 1.5 times three ApiVersions requests"
else
  fail "a login costs the broker at most 1.5 times three ApiVersions requests" "$(cat "$work/faults")"
fi
total
