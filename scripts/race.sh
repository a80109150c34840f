#!/bin/bash
# Runs the Go tests with the race detector. SLOW=1 runs the slow packages and tests instead of the others.
# A test opts out by calling soak.NeverRaced or soak.RacedInSoak.
set -euo pipefail
cd "$(dirname "$0")/.."
export GORACE=atexit_sleep_ms=0 CGO_ENABLED=1
go=${GO:-go}

# The tests of these packages run on one goroutine, so they cannot race.
sequential='^kaasd/(scripts/.*|internal(/(input/(bytesize|textfile)|cli/(clientquota|exit|output|quotacmd/quotafile)|cluster/assign|codec/(inflate|message|wire)|config'
sequential+='|group/(classic|consumer|share)|kafka|quota/(fairshare|ledger|policy)))?)$'
# A listed package is tested all the same once one of its files matches this.
concurrent='^[[:space:]]*go [[:alpha:]]|\.Go\(|\.Parallel\(|AfterFunc|synctest|httptest|brokertest|"unsafe"'

# These are slow to build or run with the race detector, and start few goroutines of their own.
# Only "make soak" runs them.
slow='^kaasd/(cmd/.*|test/stress/.*|internal/(cli|codec/record|kube|provision))$'

# The race detector crashes if two threads fire timers of one synctest bubble at once
# (golang/go#78156), so every package that uses synctest runs on one thread. It still finds their
# races, and test/integration runs the same code on several threads. Its only bubble is never raced.
# Some tests get their bubbles from handlerstest.
one_thread=$("$go" list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... |
  awk '/testing\/synctest|\/handlerstest/ && $1 != "kaasd/test/integration" { print $1 }')

status=0
# race PACKAGES FLAGS...
race() {
  local test=("$go" test -race -short -toolexec 'env GOGC=400' -timeout 30m "${@:2}")
  grep -Fx "$one_thread" <<<"$1" | xargs "${test[@]}" -cpu 1 || status=1
  # In reverse order, test/integration starts first. It takes longest, and would otherwise run alone at the end.
  grep -Fxv "$one_thread" <<<"$1" | sort -r | xargs "${test[@]}" || status=1
}

packages=$("$go" list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | while read -r package; do
  if [[ ! $package =~ $sequential ]] || grep -qE "$concurrent" "${package#kaasd/}"/*.go; then
    echo "$package"
  fi
done)
quick=$(grep -Ev "$slow" <<<"$packages")
if [ "${SLOW:-}" = 1 ]; then
  race "$(grep -E "$slow" <<<"$packages")"
  repetitive=$(git grep -h -p -F 'soak.RacedInSoak(' -- '*_test.go' | sed -nE 's/^func (Test\w+).*/\1/p' | paste -sd'|')
  race "$quick" -run "^($repetitive)\$"
else
  race "$quick"
fi
exit $status
