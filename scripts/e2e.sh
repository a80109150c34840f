#!/bin/bash
# Runs the end-to-end suites and prints each one's output when it ends. The last line
# counts all checks; the exit status is 1 if any failed.
#
#   SUITES="tls tools"   suites to run (default: all)
#   JOBS=4               suites that run at once; most of them mostly wait
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
scripts/install.sh && scripts/clients/build.sh || exit 1
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
# Most checks start Python. A version manager's wrapper takes longer than the interpreter.
mkdir "$logs/bin" && ln -s "$(python3 -c 'import sys; print(sys.executable)')" "$logs/bin/python3" || exit 1
PATH=$logs/bin:$PATH

run_suite() {
  local log=$logs/$1.log niceness=5 status TIMEFORMAT="$1 took %0R s (CPU: %0U s user, %0S s system)"
  # These suites measure rates or timeouts, so the others yield the CPU to them.
  case $1 in rates | timings | traps | groups | kafka-configs | throttled*) niceness=0 ;; esac
  # "make soak" repeats the suites with the tools of Kafka 4.0.0.
  export VERSIONS=${VERSIONS:-4.4.0}
  printf '\n-- %s\n' "$1" >"$log"
  { time nice -n $niceness "scripts/$1.sh"; } >>"$log" 2>&1
  status=$?
  if ! grep -aq '^FAIL' "$log" && { [ $status != 0 ] || ! grep -aq '^PASS' "$log"; }; then
    echo "FAIL  $1 exited with status $status after $(grep -ac '^PASS' "$log") checks" >>"$log"
  fi
  sed -nE "s/^$1 took ([0-9]+) s .CPU: ([0-9]+) s user, ([0-9]+) .*/\1 \2 \3 suite $1/p" "$log" >>"${TIMES_FILE:-/dev/null}"
  cat "$log"
}

export RATES=${RATES:-user levels changes} # the timings suite has the other parts
# go-suite leaves cluster to cluster-faults. The other three have only tests of the soak.
PACKAGES=$(go list -tags e2e ./test/e2e/... | grep -Ev '/(cluster|arm64|docker|powercut)$' | xargs)
export PACKAGES

# The longest suites come first.
for suite in ${SUITES:-go-suite groups clients kafka-configs traps smoke cluster-clients namespace-clients tls tools throttled-groups throttled prometheus kafka-acls rates cluster-faults timings}; do
  case $suite in rates | cluster-faults | timings) wait ;; esac # these run alone
  while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-4}" ]; do wait -n; done
  run_suite "$suite" &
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
