#!/bin/bash
# Runs the end-to-end suites and prints each one's output when it ends. The last line
# counts all checks; the exit status is 1 if any failed.
#
#   SUITES="tls tools"   suites to run (default: all)
#   JOBS=2               suites that run at once (default: the number of cores)
#   --list               prints the names of all suites
set -uo pipefail
# The longest of those that share the machine come first.
shared='groups clients kafka-configs traps smoke cluster-clients namespace-clients tls tools throttled-groups prometheus kafka-acls'
# These need every core, or measure time.
alone='go-suite rates cluster-faults'
[ "${1:-}" != --list ] || exec echo "$shared $alone"
cd "$(dirname "$0")/.." || exit 1
scripts/install.sh && scripts/clients/build.sh || exit 1
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
# Most checks start Python. A version manager's wrapper takes longer than the interpreter.
mkdir "$logs/bin" && ln -s "$(python3 -c 'import sys; print(sys.executable)')" "$logs/bin/python3" || exit 1
PATH=$logs/bin:$PATH

run_suite() {
  local log=$logs/$1.log args=() status TIMEFORMAT="$1 took %0R s (CPU: %0U s user, %0S s system)"
  [ "$1" != go-suite ] || args=(-p 1) # one package at a time
  # "make soak" repeats the suites with the tools of Kafka 4.0.0.
  export VERSIONS=${VERSIONS:-4.4.0}
  printf '\n-- %s\n' "$1" >"$log"
  { time "scripts/$1.sh" "${args[@]}"; } >>"$log" 2>&1
  status=$?
  if ! grep -aq '^FAIL' "$log" && { [ $status != 0 ] || ! grep -aq '^PASS' "$log"; }; then
    echo "FAIL  $1 exited with status $status after $(grep -ac '^PASS' "$log") checks" >>"$log"
  fi
  grep -aq '^FAIL' "$log" || echo "$1" >>"${PASSED_FILE:-/dev/null}"
  sed -nE "s/^$1 took ([0-9]+) s .CPU: ([0-9]+) s user, ([0-9]+) .*/\1 \2 \3 suite $1/p" "$log" >>"${TIMES_FILE:-/dev/null}"
  cat "$log"
}

export RATES=${RATES:-user shares changes doors raise} # the soak adds "levels"
export PROBE_SECONDS=0 # rates holds the same limit as the probe of kafka-configs
# go-suite leaves cluster to cluster-faults, and drills to prometheus. The other three have only tests of the soak.
PACKAGES=$(go list -tags e2e ./test/e2e/... | grep -Ev '/(cluster|drills|arm64|docker|powercut)$' | xargs)
export PACKAGES

for suite in ${SUITES:-$shared $alone}; do
  if [[ " $alone " == *" $suite "* ]]; then
    wait
    run_suite "$suite"
  else
    while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-$(nproc)}" ]; do wait -n; done
    run_suite "$suite" &
  fi
done
wait
echo
if grep -ah '^FAIL' "$logs"/*.log; then
  # A Go test's message is easy to miss between the logs of its servers.
  grep -ahE '^ +[a-z0-9_]+\.go:[0-9]+: (after [0-9]|timed out|.*, want )' "$logs"/*.log | cut -c1-400 | head -20
fi
passed=$(cat "$logs"/*.log | grep -ac '^PASS') failed=$(cat "$logs"/*.log | grep -ac '^FAIL')
printf '%d passed, %d failed\n' "$passed" "$failed"
[ "$failed" -eq 0 ]
