package container

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
)

// samplePeriod is how often the peaks are read that the kernel does not keep, or forgets at a kill.
const samplePeriod = 20 * time.Millisecond

// Options are the limits of a container. A zero value means none.
type Options struct {
	Memory     int64   // bytes
	Cores      float64 // the CPU limit
	Shares     int     // the CPU request; 1,024 is one core, and the default
	Processors int     // GOMAXPROCS, which stands for the cores of a large node
	OneCore    bool    // the container has one real core, and the test's process has the others
}

// Container is a cgroup for one server.
type Container struct {
	// Launcher runs a command in the container. It fits harness.Broker.Launcher, also for a broker of a
	// cluster, and harness.LaunchKafka.
	Launcher []string

	pod, group cgroup

	mu    sync.Mutex
	peaks Stats
}

// Add creates a container in a pod of its own.
func (n *Node) Add(o Options) *Container {
	c := &Container{}
	c.pod, c.group = n.addPod(o.Shares)
	c.LimitCPU(o.Cores)

	script := joinScript(c.group) + "unset GOMAXPROCS GOGC GOMEMLIMIT\n"
	if o.Processors > 0 {
		script += fmt.Sprintf("export GOMAXPROCS=%d\n", o.Processors)
	}
	cores := strings.Join(n.cores, ",")
	if o.OneCore {
		cores = n.vacateCore()
	}
	c.Launcher = []string{"taskset", "-c", cores, "sh", "-ec", script + `exec "$@"`, "sh"}

	if o.Memory > 0 {
		c.group.limitMemory(o.Memory)
		var sampler sync.WaitGroup
		sampler.Go(func() {
			for ctxtime.Sleep(n.t.Context(), samplePeriod) {
				c.sample()
			}
		})
		n.t.Cleanup(sampler.Wait)
	}
	return c
}

// RunBroker runs a single node in the container until the test ends.
func (c *Container) RunBroker(binary string, flags ...string) *harness.Broker {
	t := c.group.t
	t.Helper()
	b := harness.NewBroker(binary, t.TempDir(), flags...)
	b.Launcher = c.Launcher
	b.Run(t)
	return b
}

// LimitCPU changes the container's CPU limit. 0 removes it.
func (c *Container) LimitCPU(cores float64) { c.group.limitCPU(cores) }

// LimitPodCPU changes the CPU limit of the container's parent. 0 removes it.
func (c *Container) LimitPodCPU(cores float64) { c.pod.limitCPU(cores) }

// Stats is what the kernel has counted since the container was created.
type Stats struct {
	Kills        int64 // for lack of memory
	PeakResident int64 // bytes of the largest process
	PeakSockets  int64 // bytes of all socket buffers; only under a memory limit
	PeakHeld     int64 // bytes of anonymous memory and sockets together; version 2 kills if they exceed the limit
	Periods      int64 // of a CPU limit, in which the container has run
	Paused       int64 // periods in which it has reached the limit
}

// Stats also works after the server was killed.
func (c *Container) Stats() Stats {
	s := c.sample()
	s.Kills = c.group.kills()
	for _, g := range []cgroup{c.pod, c.group} {
		s.Periods += value(g.cpu, "cpu.stat", "nr_periods")
		s.Paused += value(g.cpu, "cpu.stat", "nr_throttled")
	}
	return s
}

// PausedSince returns the fraction of the periods after earlier in which the container was paused.
func (s Stats) PausedSince(earlier Stats) float64 {
	return float64(s.Paused-earlier.Paused) / float64(max(s.Periods-earlier.Periods, 1))
}

// sample updates the peaks, and returns them.
func (c *Container) sample() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pid := range c.group.processes() {
		c.peaks.PeakResident = max(c.peaks.PeakResident, value("/proc/"+pid, "status", "VmHWM:")<<10)
	}
	anonymous, sockets := c.group.held()
	c.peaks.PeakSockets = max(c.peaks.PeakSockets, sockets, c.group.peakSockets())
	c.peaks.PeakHeld = max(c.peaks.PeakHeld, anonymous+sockets)
	return c.peaks
}
