// Package process tells how much CPU the kernel allows and gives this process, and sets its number of
// processors. Where the kernel's files are missing, as on macOS, there is no limit and nothing is denied.
//
// Go reads the CPU limit too, but only that of the innermost cgroup, and rounds it up to two processors or more.
package process

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Process is the running process. It is safe for concurrent use.
type Process struct {
	root     string // of the file system
	mounts   []*procfs.MountInfo
	explicit int // the variable GOMAXPROCS, or 0

	mu     sync.Mutex
	waits  map[string]time.Duration // of each thread, at the last call of Denied
	denied time.Duration
}

// Self returns the running process. It changes nothing.
func Self() *Process { return open("/") }

func open(root string) *Process {
	p := &Process{root: root}
	if proc, err := procfs.NewFS(filepath.Join(root, "proc")); err == nil {
		p.mounts = cgroupMounts(proc)
	}
	if n, err := strconv.ParseInt(os.Getenv("GOMAXPROCS"), 10, 32); err == nil && n > 0 {
		p.explicit = int(n)
	}
	return p
}

// Used returns the CPU time of all threads. It takes one system call.
func (p *Process) Used() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // after an error, nothing seems used
	return time.Duration(t.Nano())
}

// Denied returns how long threads have been ready to run without a core. It never decreases, and reads a
// file for each thread.
func (p *Process) Denied() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir := filepath.Join(p.root, "proc/self/task")
	threads, _ := os.ReadDir(dir)
	if len(threads) == 0 {
		return p.denied
	}
	waits := make(map[string]time.Duration, len(threads))
	for _, thread := range threads {
		id := thread.Name()
		waits[id] = p.waits[id] // a failed read must not make the next one count everything again
		if stat := numbers(filepath.Join(dir, id, "schedstat")); len(stat) >= 2 {
			waits[id] = time.Duration(stat[1])
		}
		p.denied += max(waits[id]-p.waits[id], 0)
	}
	p.waits = waits
	return p.denied
}

// Processors returns GOMAXPROCS.
func (p *Process) Processors() int { return runtime.GOMAXPROCS(0) }

// SetProcessors sets GOMAXPROCS. With 0, it restores the variable's value, or else lets Go choose again.
func (p *Process) SetProcessors(n int) {
	switch {
	case n > 0:
		runtime.GOMAXPROCS(n)
	case p.explicit > 0:
		runtime.GOMAXPROCS(p.explicit)
	default:
		runtime.SetDefaultGOMAXPROCS()
	}
}
