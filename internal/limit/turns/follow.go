package turns

import (
	"math"
	"sync/atomic"
	"time"

	"kaasd/internal/limit/process"
)

const (
	// While several tenants send requests, the process is sampled every sampleInterval. A new flood, and each
	// probe that fails, runs on too many processors for that long. A shorter sample would span too few of the
	// kernel's time slices.
	sampleInterval = 100 * time.Millisecond
	// slowInterval applies otherwise, and to reading the limit.
	slowInterval = time.Second

	// Reading files would be most of an idle broker's work. So the limit is read only from idleCores, which is half
	// of the smallest usual limit, and the waits of all threads only from busyCores.
	idleCores = 0.005
	busyCores = 0.05

	// The usual processors stay unless they exceed the cores in use by minExcess. With less, a broker that shares
	// two cores with its clients would give up one, and a tenth of its throughput, although no quiet tenant waits.
	minExcess = 1.5
)

// Process is what CPU needs of a process.Process.
type Process interface {
	Limit() process.Limit
	Used() time.Duration
	Denied() time.Duration
	Processors() int
	SetProcessors(n int)
}

var _ Process = (*process.Process)(nil)

// followed is what the connections and Follow tell each other. Times are since CPU.epoch.
type followed struct {
	sampleDue chan struct{} // requests drive the samples, so that an idle broker takes few
	sampledAt atomic.Int64

	used    func() time.Duration // Process.Used; set before lowered and limit
	lowered atomic.Bool          // the processors are fewer than usual

	limit      atomic.Pointer[process.Limit] // nil without one
	periodAt   atomic.Int64                  // the start of a period of the limit; the kernel's start is unknown
	periodUsed atomic.Int64                  // Process.Used at periodAt
	pacedUntil atomic.Int64
}

// followLoad is called at the end of each loadWindow.
func (c *CPU) followLoad(at int64) {
	f := &c.followed
	if at-f.sampledAt.Load() >= int64(sampleInterval) {
		f.sampledAt.Store(at)
		select {
		case f.sampleDue <- struct{}{}:
		default:
		}
	}
	l := f.limit.Load()
	if l == nil {
		return
	}
	// Turns are paced once the process has used saturatedLoad of what its limit allows in a whole period. A
	// shorter burst fits into the limit, and pacing would only delay it.
	used, elapsed, period := int64(f.used()), at-f.periodAt.Load(), int64(min(l.Period, maxPeriod))
	if float64(used-f.periodUsed.Load()) >= saturatedLoad*l.Cores*float64(max(elapsed, period)) {
		c.saturatedUntil.Store(at + int64(saturatedFor))
		f.pacedUntil.Store(at + int64(saturatedFor))
	}
	if elapsed >= period {
		f.periodAt.Store(at)
		f.periodUsed.Store(used)
	}
}

// shared reports whether several tenants are active.
func (c *CPU) shared(now time.Time) bool {
	return c.several.Load() && int64(now.Sub(c.epoch)) < c.sharedUntil.Load()
}

// pacedBy returns the limit if the turns have to keep below it, and otherwise the zero value.
func (c *CPU) pacedBy(now time.Time) process.Limit {
	limit := c.followed.limit.Load()
	if limit == nil || int64(now.Sub(c.epoch)) >= c.followed.pacedUntil.Load() || !c.shared(now) {
		return process.Limit{}
	}
	return *limit
}

// Follow adapts the turns to the CPU that p really gets, until stop is closed. While several tenants are
// active, a pacer keeps p below its limit, and a governor lowers its processors to its cores. So only the
// owner of the process may call it.
//
// Work that takes no turns, such as a cluster's leases and uploads, is never paced. It meets fewer pauses and
// a shorter run queue than without Follow.
func (c *CPU) Follow(p Process, stop <-chan struct{}) {
	c.followed.used = p.Used
	f := follower{cpu: c, process: p, at: time.Now(), used: p.Used()}
	f.readLimit(f.at)
	defer f.restore()
	defer c.followed.limit.Store(nil)
	timer := time.NewTimer(slowInterval)
	defer timer.Stop()
	for {
		select {
		case <-stop:
			return
		case <-timer.C:
		case <-c.followed.sampleDue:
		}
		f.sample(time.Now())
		timer.Reset(slowInterval)
	}
}

// follower is the state of Follow.
type follower struct {
	cpu      *CPU
	process  Process
	governor governor
	usual    int // the processors before they were lowered; 0 unless they are

	limit   process.Limit
	limitAt time.Time

	// As of the last sample.
	at       time.Time
	used     time.Duration
	denied   time.Duration
	deniedAt time.Time
}

func (f *follower) sample(now time.Time) {
	elapsed := now.Sub(f.at)
	if elapsed < sampleInterval/2 {
		return // the timer and a request have both asked for it
	}
	used := f.process.Used()
	running := float64(used-f.used) / float64(elapsed)
	f.at, f.used = now, used
	if running >= idleCores && now.Sub(f.limitAt) >= slowInterval {
		f.readLimit(now)
	}
	if f.limit.Cores > 0 && running >= reachedPart*f.limit.Cores {
		reachedLimit.Store(&reached{cores: f.limit.Cores, at: now})
	}
	if !f.cpu.shared(now) {
		f.restore()
		return
	}
	f.govern(demand{running: running}, now)
}

// govern completes d, and chooses the number of processors.
func (f *follower) govern(d demand, now time.Time) {
	// Under a limit, more processors would spend it on looking for work, and on what the kernel lends to their cores.
	most := math.MaxInt
	if limit := f.cpu.pacedBy(now); limit.Cores > 0 {
		most = int(math.Ceil(limit.Cores))
	}
	if d.running >= busyCores && most > 1 {
		denied := f.process.Denied()
		d.waiting = float64(denied-f.denied) / float64(now.Sub(f.deniedAt))
		f.denied, f.deniedAt = denied, now
	}
	current := f.process.Processors()
	if f.usual == 0 && float64(current)-d.running < minExcess {
		d.waiting = 0
	}
	f.change(current, min(f.governor.next(current, d, now), most))
}

func (f *follower) readLimit(now time.Time) {
	limit := f.process.Limit()
	f.limit, f.limitAt = limit, now
	if limit.Cores == 0 {
		f.cpu.followed.limit.Store(nil)
		return
	}
	f.cpu.followed.limit.Store(&limit)
}

// change never exceeds the usual number of processors, which the operator or Go has chosen.
func (f *follower) change(current, n int) {
	usual := max(f.usual, current)
	if n >= usual {
		f.restore()
	} else if n != current {
		f.usual = usual
		f.cpu.followed.lowered.Store(true)
		f.process.SetProcessors(n)
	}
}

func (f *follower) restore() {
	if f.usual > 0 {
		f.usual = 0
		f.cpu.followed.lowered.Store(false)
		f.process.SetProcessors(0)
	}
}
