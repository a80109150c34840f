package turns

import (
	"time"

	"kaasd/internal/limit/process"
)

const (
	// A paced process uses pacedPart of its CPU limit. The rest is for the unevenness of its steps, and for what
	// the kernel has lent to other cores. At 0.97, the kernel's pauses reach a quiet tenant's p99 again.
	pacedPart = 0.95

	// Turns keep pacedFloor of the limit, however much other work takes. With a higher floor, a flood exceeds the
	// limit beside less traffic of the quiet tenants.
	pacedFloor = 0.2

	// The measured cost of a turn omits reading its requests, and their sync or upload. With those, it can be
	// fullCostFactor times as high. A floor that paid for less would let a flood exceed the limit.
	fullCostFactor = 4

	// The dispatcher sleeps until it has saved stepWork, but saves for at most a stepsPerPeriod-th of the
	// period. Each step wakes Go's threads and refills the caches, so smaller ones lose throughput. With larger
	// ones, a tenant that has used its credit waits longer, and so does everyone if a step crosses the limit.
	stepWork       = 4 * time.Millisecond
	stepsPerPeriod = 8

	// A timer may be late by timerSlack without a loss. Go's have a resolution of a millisecond.
	timerSlack = 2 * time.Millisecond

	// maxPeriod is the kernel's default. Pacing by it also keeps within a longer period.
	maxPeriod = 100 * time.Millisecond
)

// pacer keeps the process just below its CPU limit, in even steps. A busy tenant would otherwise use up each
// period early, and the kernel would pause all tenants for the rest of it.
type pacer struct {
	at   time.Time
	used time.Duration // Process.Used as of at

	started time.Duration // what the floor pays for the turns since at

	// Two token buckets, in time on the clock. A turn may start unless both are in debt. They forget a debt of
	// more than a period, as the kernel does.
	all   time.Duration // pays for all work of the process
	floor time.Duration // pays only for the turns
}

// keepPace sleeps until the limit allows the next turn. The dispatcher has just waited for an idle processor, and
// keepPace returns how much of that wait the process can have spent working. A pause by the kernel would
// otherwise look like other work, and the turns that make up for it would cause the next pause.
func (c *CPU) keepPace(now time.Time, waited time.Duration) (worked time.Duration) {
	limit := c.pacedBy(now)
	if limit == (process.Limit{}) && !c.followed.lowered.Load() {
		return waited
	}
	used := c.followed.used()
	worked = min(waited, used-c.pacer.used)
	time.Sleep(c.pacer.delay(limit, now, used))
	return worked
}

// delay takes the process's CPU time, and returns how long the next turn has to wait.
func (p *pacer) delay(limit process.Limit, now time.Time, used time.Duration) time.Duration {
	elapsed, work := now.Sub(p.at), used-p.used
	turns := p.started
	p.at, p.used, p.started = now, used, 0
	if limit.Cores == 0 || elapsed > saturatedFor {
		p.all, p.floor = 0, 0 // a flood begins without debt
		return 0
	}
	onClock := func(cpu time.Duration, part float64) time.Duration {
		return time.Duration(float64(cpu) / (part * limit.Cores))
	}
	period := min(limit.Period, maxPeriod)
	step := min(onClock(stepWork, pacedPart), period/stepsPerPeriod)
	p.all = min(max(p.all+elapsed-onClock(work, pacedPart), -period), step+timerSlack)
	p.floor = min(max(p.floor+elapsed-onClock(turns, pacedFloor), -period), period)
	debt := -max(p.all, p.floor)
	if debt <= 0 {
		return 0
	}
	return debt + step
}
