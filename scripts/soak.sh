#!/bin/bash
# What takes long, by hand: every client by everything, all rates for a minute
# each, three hundred kills, floods, the cost of log-ins and of large fetches, every
# fuzz target for two minutes. The exit code is 1 when one failed.
set -uo pipefail
cd "$(dirname "$0")/.."
scripts/install.sh || exit 1
code=0
SOAK=1 go test -timeout 2h ./... || code=1
SOAK=1 scripts/go-suite.sh -run ExactlyOnceThroughKills || code=1
SOAK=1 PACKAGES=./test/e2e/differential scripts/go-suite.sh -timeout 3h || code=1
SOAK=1 scripts/cluster-faults.sh -timeout 3h || code=1
SOAK=1 TEST_ETCD=3.6 TEST_S3=seaweedfs PACKAGES='./test/e2e/cluster ./test/e2e/cluster/stores' scripts/go-suite.sh -timeout 3h || code=1
SOAK=1 scripts/cluster-clients.sh || code=1
make dist || code=1
scripts/matrix.sh || code=1
RATE_SECONDS=60 LEVEL_SECONDS=60 scripts/rates.sh || code=1
KILLS=100 scripts/kills.sh || code=1
scripts/floods.sh || code=1
scripts/logincost.sh || code=1
make bench-compare ARGS='-workloads librdkafka-group -brokers kaasd -length 5s -max-cpu 0.559' || code=1
scripts/fuzz.sh 2m || code=1
exit $code
