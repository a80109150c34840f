// Package soak tells a test how long it may run. "make soak" sets SOAK=1, and "make soak-long"
// sets SOAK=long.
//
// Run "make soak" before a release, as root and on an idle machine with two cores or more. It prints PASS,
// FAIL or SKIP for each part, and writes the part's output to dist/soak/PART.log. To run some parts, set
// SUITES, as in SUITES="hosts race" make soak.
//
// # Parts
//
// The parts from cluster-clients to team-tools wait for much of their time, so two of them run at once. All
// parts then add up to about 390 minutes on two cores. Each has its minutes in parentheses:
//
//   - cluster-clients, namespace-clients (33, 18): all client suites that apply, in a cluster and in a
//     namespace.
//   - fast-clients (30): those of cluster-clients with fast commits, except kafka-acls and kafka-configs,
//     whose records are too few for them.
//   - matrix (6): every client library with every codec, login and group event.
//   - old-tools (7): seven suites with the tools of Kafka 4.0.0 too, and all Java versions.
//   - hosts (4): the faults of separate hosts.
//   - differential (7): the comparison with Kafka, with new seeds.
//   - docker, systemd (10, 2): the image and the deb.
//   - team-tools (2): the recipes of test/e2e/teamtools for OpenTofu and kaskade.
//   - kubelet (20): the chart's guides on a kubelet.
//   - drills (10): all drills of the alerts, also in a cluster.
//   - power-cuts (42): power cuts, failing disks, and real clients on slow disks.
//   - rates (6): every quota against a raw load generator, at each precedence level.
//   - goodput (40): fleets of seven libraries under a quota, a tenant's limit and in a cluster, and on Kafka;
//     the same across 150 ms; fleets with a user for each device, and rsyslog.
//   - links (25): the table of links with a new seed, and its fixed rows.
//   - container (8): all loads in a container, also with TLS, in a cluster and on release 0.10.0.
//   - mixed (43): five tenants at once in the chart's container, through two restarts; compares each with the
//     newest release.
//   - tests, go-suite (14, 15): the long variants of make test and make integration, and of the Go tests in
//     make e2e.
//   - race (11): the packages and tests that are too slow for make race.
//   - cluster-faults (24): all fault tests, then random faults.
//   - restarts (7): seven libraries with their defaults and new producers through nine restarts and nine
//     kills, and KafkaJS consumers through outages of etcd.
//   - proxy (6): five libraries through rolling restarts, failed logins and usual mistakes, all behind
//     HAProxy.
//   - fast-faults (10): the tests of cluster-faults with fast commits.
//   - fast-latency (15): Java, librdkafka, Spring Kafka, KafkaJS and kafka-go with fast commits, while brokers
//     and etcd members are killed.
//   - fast-etcd (24): fast commits at the highest rate, until etcd's size and memory have levelled off; its
//     CPU time for each commit must stay level.
//   - neighbors (36): a quiet team beside a steady team and a replay, with targets for its latency; needs
//     about 25 GB of disk and 3 GB in /dev/shm.
//   - other-stores (35): the fault tests on etcd 3.6 and SeaweedFS, with the fixed settings.
//   - arm64 (12): the arm64 build.
//   - dist (5): make dist, and make vulncheck on its archives, which fails with an outdated Go.
//   - publish (10): make publish to a local registry.
//   - floods, logincost, fetch-cost (8, 0.1, 1): the regression thresholds.
//   - fuzz (10): every fuzz target.
//
// "make soak-long" takes many hours, and is meant for one part at a time. It has about ten times the seeds,
// histories, faults and kills, and fuzzes each target for 2 minutes instead of 3 s, unless FUZZ_TIME is set.
// Only it has a bucket outage of six minutes, the part fixed-settings, which runs the fault tests with
// TEST_SETTINGS=fixed, and the part flakes, which repeats each test in virtual time up to 300 times.
//
// # Regression thresholds
//
// The soak fails if one of these is exceeded:
//
//   - Quota error at every precedence level: 1% (rates.sh).
//   - Broker CPU per GB that a kcat group fetches: 1.25 times Kafka's in the same run (the librdkafka-group
//     workload of make bench-compare).
//   - Broker CPU per SCRAM-SHA-512 login: 1.5 times that of three ApiVersions requests in the same run
//     (logincost.sh).
//   - Another tenant's 100 produce requests/s during a flood, with up to 5 in flight: no error, and a p99
//     latency of 350 ms (floods.sh).
//   - A request of 1 MB beside 200 slow ones: the wait in internal/server/mempool/slow.go (floods.sh).
//   - RSS growth during a flood, with memory.limit=224MiB: 200 MB plus 8 KB per connection (floods.sh).
package soak
