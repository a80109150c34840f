// Package sandbox reruns a test where it cannot change the host's network, mounts, kernel
// settings or cgroups. It is for tests that start a container engine or set firewall rules.
//
// The test runs as root, in new mount, network, PID, IPC, UTS and cgroup namespaces:
//
//   - The only network interface is a loopback of its own.
//   - /proc/sys and /sys are read-only, and /run is empty.
//   - /sys/fs/cgroup shows only a new cgroup below the caller's, so the caller's limits still apply.
//   - Its processes, mounts, cgroups and temporary files are removed when it ends.
//
// Other files are shared with the host. The sandbox prevents accidents; it does not confine
// hostile code. It needs Linux, root and util-linux.
package sandbox
