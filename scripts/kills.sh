#!/bin/bash
# kill -9 under load, repeatedly, against the real binary: no record that was
# acknowledged to an idempotent producer is lost, doubled or out of order. And as
# often while quotas are altered: what was acknowledged is described, nothing else.
. "$(dirname "$0")/lib.sh"
cd "$root/test/integration" || exit 1
go test -c -ldflags=-s -o "$work/integration" . || exit 1
# KILLS is the number of kills per flush mode.
for flush in os interval always; do
  n=${KILLS:-5}
  if out=$(KAASD_BINARY=$kaasd KAASD_KILLS=$n KAASD_FLUSH=$flush "$work/integration" -test.run '^TestKill$' -test.v 2>&1); then
    pass "$n kills with log.flush=$flush: $(grep -oE '[0-9]+ acknowledged.*' <<<"$out" | tail -1)"
  else fail "$n kills with log.flush=$flush" "$(tail -20 <<<"$out")"; fi
done
n=${QUOTA_KILLS:-$((3 * ${KILLS:-5}))}
if out=$(KAASD_BINARY=$kaasd KAASD_KILLS=$n "$work/integration" -test.run '^TestQuotasSurviveKill$' -test.v 2>&1); then
  pass "$n kills 0-50 ms after an answer to an alteration: $(grep -oE '[0-9]+ alterations acknowledged.*' <<<"$out")"
else fail "$n kills 0-50 ms after an answer to an alteration" "$(head -c 2000 <<<"$out")"; fi
total
