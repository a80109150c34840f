// Package container tests kaasd under the limits of a container, with the chart's defaults: the broker
// finds its limits itself. GOMAXPROCS stands for the cores of a large node.
//
// The tests need the build tag e2e, and the right to create cgroups; see kaasd/test/harness/container.
// Without that right they are skipped. "make e2e" runs a few loads of each kind. The soak runs all, also
// with TLS and in a cluster, and shows that release 0.10.0 fails them.
package container
