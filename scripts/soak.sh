#!/bin/bash
# Runs the checks that take too long for CI, and lists the result of each part. The exit
# status is 1 if any failed.
#
#   SUITES="race floods"   parts to run (default: all)
#   FUZZ_TIME=30s          time for each fuzz target (default: 2m)
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
parts=${SUITES:-tests flakes race go-suite power-cuts docker systemd differential cluster-faults fixed-settings other-stores hosts arm64 cluster-clients namespace-clients old-tools dist matrix rates kills floods logincost fetch-cost fuzz}
unset SUITES

run_part() {
  case $1 in
  tests) SOAK=1 go test -timeout 2h ./... ;;
  flakes) go run ./scripts/flakes -runs 300 ./... ;;
  race) ALL=1 scripts/race.sh ;;
  go-suite) SOAK=1 PACKAGES=$(go list -tags e2e ./test/e2e/... | grep -Ev '/(arm64|cluster|differential|docker|powercut)$' | xargs) \
    scripts/go-suite.sh -timeout 3h ;;
  power-cuts) SOAK=1 PACKAGES=./test/e2e/powercut scripts/go-suite.sh ;;
  docker) SOAK=1 PACKAGES=./test/e2e/docker scripts/go-suite.sh -run TestDocker ;;
  systemd) SOAK=1 PACKAGES=./test/e2e/docker scripts/go-suite.sh -run TestSystemd ;;
  differential) SOAK=1 PACKAGES=./test/e2e/differential scripts/go-suite.sh -timeout 3h ;;
  cluster-faults) SOAK=1 scripts/cluster-faults.sh -skip SeparateHosts -timeout 3h ;;
  fixed-settings) SOAK=1 TEST_SETTINGS=fixed scripts/cluster-faults.sh -skip SeparateHosts -timeout 3h ;;
  other-stores) SOAK=1 TEST_ETCD=3.6 TEST_S3=seaweedfs PACKAGES='./test/e2e/cluster ./test/e2e/cluster/stores' \
    scripts/go-suite.sh -skip SeparateHosts -timeout 3h ;;
  hosts) SOAK=1 scripts/cluster-faults.sh -run SeparateHosts ;;
  arm64) SOAK=1 PACKAGES=./test/e2e/arm64 scripts/go-suite.sh ;;
  cluster-clients | namespace-clients) SOAK=1 "scripts/$1.sh" ;;
  old-tools) VERSIONS='4.0.0 4.4.0' SUITES='groups clients tls tools kafka-acls' scripts/e2e.sh ;;
  dist) make dist ;;
  rates) RATE_SECONDS=60 LEVEL_SECONDS=60 scripts/rates.sh ;;
  kills) KILLS=100 scripts/kills.sh ;;
  matrix | floods | logincost) "scripts/$1.sh" ;;
  fetch-cost) make bench-compare ARGS='-workloads librdkafka-group -brokers kaasd,kafka -length 5s -max-cpu 1.25' ;;
  fuzz) scripts/fuzz.sh "${FUZZ_TIME:-2m}" ;;
  *) echo "SUITES: $1 is not a part of make soak" >&2 && return 2 ;;
  esac
}

SOAK=1 scripts/install.sh && scripts/clients/build.sh || exit 1
status=0 results=()
for part in $parts; do
  printf '\n== %s\n' "$part"
  start=$SECONDS result=PASS
  run_part "$part" || result=FAIL status=1
  results+=("$result  $part ($((SECONDS - start)) s)")
done
printf '\n'
printf '%s\n' "${results[@]}"
exit $status
