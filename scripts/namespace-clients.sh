#!/bin/bash
# Runs client suites in a namespace: a selection, or with SOAK=1 all that apply.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
status=0

# inside SUITE ARGS...: runs a suite in a namespace and labels its results.
inside() {
  NAMESPACE=1 SOAK='' "scripts/$1.sh" "${@:2}" | sed -E "s/^(PASS|FAIL)  /&namespace${CLUSTER:+ on $CLUSTER brokers}: /" || status=1
}

if [ -n "${SOAK:-}" ]; then
  for brokers in '' 3; do
    CLUSTER=$brokers PACKAGES='./test/e2e ./test/e2e/apps' inside go-suite
    CLUSTER=$brokers inside smoke
    CLUSTER=$brokers inside clients
  done
  inside groups
else
  PACKAGES='./test/e2e' inside go-suite -run 'TestShareGroupUnderQuota|TestStoppedGroupReportsLag'
  inside smoke --only java-4.4,librdkafka
fi
exit $status
