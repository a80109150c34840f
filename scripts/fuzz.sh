#!/bin/bash
# Runs every fuzz target for TIME (30s), or those whose names match the second
# argument, and tells how often each was tried and what processor time that took.
# A target whose saved inputs take all that time runs again, for those and 1,000 new ones.
# What a target fails on stays in testdata/fuzz. The exit code is 1 when one failed.
#
# What it finds interesting stays in Go's cache alone.
#
#   fuzz.sh [TIME [TARGETS]]
set -uo pipefail
cd "$(dirname "$0")/.."
time=${1:-30s} only=${2:-.}
out=$(mktemp) code=0 targets=0 tried=0 spent=0 built=
binary=$(mktemp) cache=$(go env GOCACHE)/fuzz/$(go list -m)
trap 'rm -f "$out" "$binary"' EXIT
TIMEFORMAT='%U %S'
# fuzz LIMIT: runs $target for a time or a number of inputs, and prints its user and system time.
fuzz() (
  run=("$binary" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$1" -test.fuzzminimizetime 1s -test.fuzzcachedir "$cache/$dir")
  cd "$dir" && { time "${run[@]}" >"$out" 2>&1 || echo "failed" >>"$out"; } 2>&1
)
failed() { grep -q '^failed$' "$out"; }
printf '%-28s %-24s %12s %8s %8s\n' package target executions 'CPU min' 'new'
for file in $(grep -rlE '^func Fuzz' --include='*_test.go' . | sort); do
  dir=$(dirname "$file")
  for target in $(grep -oE '^func Fuzz[A-Za-z0-9_]*' "$file" | sed 's/^func //' | grep -E -- "$only"); do
    # A link can take longer than the fuzzing, so the targets of a package share one binary.
    if [ "$built" != "$dir" ] && ! go test -c -fuzz . -o "$binary" "$dir"; then code=1; continue 2; fi
    built=$dir
    cpu=$(fuzz "$time")
    if ! failed && ! grep -q 'execs: ' "$out"; then
      saved=$(sed -n 's|.*baseline coverage: 0/\([0-9]*\) .*|\1|p' "$out" | head -1)
      cpu=$(fuzz "$((saved + 1000))x")
    fi
    execs=$(grep -oE 'execs: [0-9]+' "$out" | tail -1 | cut -d' ' -f2)
    new=$(grep -oE 'new interesting: [0-9]+' "$out" | tail -1 | cut -d' ' -f3)
    minutes=$(awk '{ printf "%.2f", ($1 + $2) / 60 }' <<<"$cpu")
    printf '%-28s %-24s %12s %8s %8s\n' "${dir#./}" "$target" "${execs:-0}" "$minutes" "${new:-0}"
    if failed || [ "${execs:-0}" = 0 ]; then cat "$out"; code=1; fi
    targets=$((targets + 1)) tried=$((tried + ${execs:-0})) spent=$(awk -v a="$spent" -v b="$minutes" 'BEGIN { print a + b }')
  done
done
printf '%d targets, %d executions, %s CPU minutes\n' "$targets" "$tried" "$spent"
exit $code
