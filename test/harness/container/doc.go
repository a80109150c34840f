// Package container runs servers under the limits of a container, and tenants that compete for them.
//
// A Node is a new cgroup below the caller's, so the caller's limits still apply. It holds the test's own
// process, which runs the clients, and a pod for each Container and busy neighbor. Everything is removed
// when the test ends. A process has one cgroup, so tests with a Node cannot run in parallel.
//
//	c := container.NewNode(t).Add(container.Options{Memory: 256 << 20, Cores: 0.5, Processors: 64})
//	b := c.RunBroker(harness.Binary(t), container.PoolFlags(t, "")...)
//	busy := container.Clients{ID: container.Busy, Connections: 64, Batch: container.Batch(t, "gzip", 200, 0)}
//	load := container.StartLoad(t, b.Address, nil, busy, container.QuietProducer(t))
//	p99 := load.Measure(3 * time.Second)[container.Quiet].Wait(0.99)
//
// The package needs Linux, and the right to create cgroups. Version 2 gives controllers only to the
// children of the root, or of a cgroup without processes. So there, run the test in the root cgroup.
// If NewNode gets no controllers, it skips the test.
package container
