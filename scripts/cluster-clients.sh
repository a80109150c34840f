#!/bin/bash
# Runs client suites in cluster mode: a selection, or with SOAK=1 all that apply.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
status=0

# on BROKERS SUITE ARGS...: runs a suite on a cluster and labels its results.
on() {
  CLUSTER=$1 SOAK='' "scripts/$2.sh" "${@:3}" | sed -E "s/^(PASS|FAIL)  /&cluster of $1: /" || status=1
}

if [ -n "${SOAK:-}" ]; then
  PACKAGES='./test/e2e ./test/e2e/apps ./test/e2e/oauth' on 3 go-suite
  on 3 smoke
  on 3 clients
  # These suites expect one broker to lead all partitions and enforce all quotas.
  for suite in groups tools traps tls throttled-groups; do on 1 $suite; done
  # With fast commits, a suite must make a copy. These two write only a few records, to
  # topics that the bucket may not have yet.
  if [ -z "${FAST_COMMITS:-}" ]; then
    for suite in kafka-acls kafka-configs; do on 1 $suite; done
  fi
else
  PACKAGES='./test/e2e' on 3 go-suite -run 'TestShareGroupUnderQuota|TestStoppedGroupReportsLag'
  on 3 smoke --only java-4.4,librdkafka
fi
exit $status
