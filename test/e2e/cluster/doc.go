// Package cluster injects faults into clusters of the kaasd binary on real etcd and MinIO,
// while package workload checks what clients see. With SOAK=1 it runs every fault, and
// then random ones. faults_test.go lists most of them.
//
// The tests run the kaasd binary on real etcd and S3 servers, with static credentials, on loopback or in
// network namespaces. scripts/install-stores.sh takes the servers from PATH. Otherwise it builds etcd 3.7.5
// and 3.6.18 with etcdutl, and installs MinIO, SeaweedFS, rclone and restic from conda-forge. Tests use etcd
// 3.7 and MinIO unless TEST_ETCD=3.6 or TEST_S3=seaweedfs is set.
//
// # Fault tests
//
//	make build && scripts/install.sh
//	scripts/cluster-faults.sh                                # as in make e2e
//	SOAK=1 scripts/cluster-faults.sh -timeout 3h             # as in make soak: all faults, then random ones
//	TEST_SETTINGS=fixed scripts/cluster-faults.sh            # the other settings, as in make soak-long
//	FAST_COMMITS=1 scripts/cluster-faults.sh                 # with fast commits
//	scripts/cluster-faults.sh -run Failover/disk_lost -artifacts -outputdir /tmp   # keeps the brokers' logs
//
// Each test logs a SEED. Setting that variable repeats the choice of faults and brokers, but not their timing.
//
// Three brokers serve an idempotent producer, one transactional producer for each protocol version, and a
// read_committed consumer. One of the three topics is compacted. They run with cluster.wal.interval=auto, a
// broker.rack each and the default checkpoints, so most records are only in a WAL when a fault strikes.
// TEST_SETTINGS=fixed selects 25ms, no racks and cluster.checkpoint.interval=3s. Compaction, with the
// checkpoints that it needs, and garbage collection run every few seconds. The tests check that:
//
//   - Every acknowledged or consumed record is at its offset, once and in order, unless compaction replaced
//     it.
//   - The records and the group offset of a transaction are all visible or all invisible, and no transaction
//     stays open.
//   - The idempotent producer gets no error, and the consumer skips nothing.
//   - Every producer and partition makes progress after each fault, and leaders are balanced again.
//   - etcd's history holds no commit by a broker whose registration was gone.
//   - The verdict of kaasd cluster status names a lasting fault within 15 s, and none during clean stops, joins
//     and slow uploads.
//   - Deleted topics leave no objects.
//
// Other tests follow the backup guide, and upgrade a cluster of the previous release under load. Clean
// restarts and upgrades run with each library's default timeouts, because tuned ones hide waits.
// TestSimulatedHistories in internal/provision runs failovers, outages and recoveries in virtual time. The
// seeded tests of internal/cluster/member add crashes and false suspicions. A killed broker is evicted at
// once, so a test that needs a lease to run out pauses the broker instead.
//
// # Fast commits
//
// FAST_COMMITS=1 gives the brokers of a fault test or a client suite cluster.fast.commit.rate=1MiB, and skips
// the tests that run an earlier release. A test could pass only because every batch took the usual path. Each
// broker must therefore commit new copies after each fault, and a shell suite fails if it made none.
//
// The tests in test/e2e/cluster/fast_*_test.go set the rate themselves, and check what
// docs/cluster.md#what-you-can-lose says, the pauses, the alerts, and an upgrade with copies. make e2e runs
// the short ones, and the soak runs all.
//
// # Separate hosts
//
// TestSeparateHosts gives three brokers, three etcd members, MinIO and the clients a network namespace each.
// nftables drops packets between them, so the hosts see only timeouts. Under the workload of the fault tests,
// it drops open connections as a firewall would, separates two brokers, and isolates one. Each fault must have
// the effect in docs/cluster-operations.md#failures.
package cluster
