package container

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"kaasd/test/harness"
)

const (
	period      = 100_000 // microseconds of a CPU limit, as in Kubernetes
	controllers = "+cpu +memory"
)

// cgroup hides the differences between the versions. In version 2, both directories are the same.
type cgroup struct {
	t           testing.TB
	cpu, memory string
	version2    bool
}

// child creates a cgroup that lasts until the test ends.
func (g cgroup) child(name string) (cgroup, error) {
	g.cpu = filepath.Join(g.cpu, name)
	g.memory = filepath.Join(g.memory, name)
	for _, dir := range g.dirs() {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return g, err
		}
		// The kernel needs a moment to take a killed process out.
		g.t.Cleanup(func() { harness.Eventually(g.t, func() error { return os.Remove(dir) }) })
	}
	return g, nil
}

func (g cgroup) mustChild(name string) cgroup {
	child, err := g.child(name)
	harness.Must(g.t, err)
	return child
}

func (g cgroup) dirs() []string {
	if g.version2 {
		return []string{g.cpu}
	}
	return []string{g.cpu, g.memory}
}

// delegate gives the controllers to the children of g.
func (g cgroup) delegate() error {
	if !g.version2 {
		return nil
	}
	return write(g.cpu, "cgroup.subtree_control", controllers)
}

func (g cgroup) limitCPU(cores float64) {
	quota := int(cores * period)
	switch {
	case g.version2 && cores == 0:
		g.set(g.cpu, "cpu.max", "max")
	case g.version2:
		g.set(g.cpu, "cpu.max", fmt.Sprint(quota, period))
	case cores == 0:
		g.set(g.cpu, "cpu.cfs_quota_us", -1)
	default:
		g.set(g.cpu, "cpu.cfs_period_us", period)
		g.set(g.cpu, "cpu.cfs_quota_us", quota)
	}
}

// setShares takes the unit of version 1, whose default of 1,024 is a weight of 100 in version 2.
func (g cgroup) setShares(shares int) {
	if g.version2 {
		g.set(g.cpu, "cpu.weight", max(shares*100/1024, 1))
	} else {
		g.set(g.cpu, "cpu.shares", shares)
	}
}

func (g cgroup) limitMemory(bytes int64) {
	if g.version2 {
		g.set(g.memory, "memory.max", bytes)
		_ = write(g.memory, "memory.swap.max", 0) // missing in a kernel without swap
		return
	}
	g.set(g.memory, "memory.limit_in_bytes", bytes)
	g.set(g.memory, "memory.swappiness", 0)
	// A limit that is never reached makes version 1 count the sockets, apart from the rest.
	g.set(g.memory, "memory.kmem.tcp.limit_in_bytes", int64(1)<<40)
}

func (g cgroup) kills() int64 {
	if g.version2 {
		return value(g.memory, "memory.events", "oom_kill")
	}
	return value(g.memory, "memory.oom_control", "oom_kill")
}

// held returns the bytes that the kernel cannot reclaim: anonymous memory, and the socket buffers.
func (g cgroup) held() (anonymous, sockets int64) {
	if g.version2 {
		return value(g.memory, "memory.stat", "anon"), value(g.memory, "memory.stat", "sock")
	}
	return value(g.memory, "memory.stat", "rss"), value(g.memory, "memory.kmem.tcp.usage_in_bytes", "")
}

// peakSockets returns 0 in version 2, which keeps no peak.
func (g cgroup) peakSockets() int64 { return value(g.memory, "memory.kmem.tcp.max_usage_in_bytes", "") }

func (g cgroup) processes() []string {
	text, _ := os.ReadFile(filepath.Join(g.cpu, "cgroup.procs"))
	return strings.Fields(string(text))
}

func (g cgroup) set(dir, file string, value any) { harness.Must(g.t, write(dir, file, value)) }

func write(dir, file string, value any) error {
	return os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0)
}

// value returns the number that follows key in a file, or the file's first one for an empty key. It
// returns 0 if there is none, as after the end of a process.
func value(dir, file, key string) int64 {
	text, _ := os.ReadFile(filepath.Join(dir, file))
	previous := ""
	for field := range strings.FieldsSeq(string(text)) {
		if previous == key {
			n, _ := strconv.ParseInt(field, 10, 64)
			return n
		}
		previous = field
	}
	return 0
}
