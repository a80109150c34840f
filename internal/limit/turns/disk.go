package turns

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// queueDelay is how long the disk needs for the steps in its queue, apart from its own latency.
	// An fsync waits for that queue about three times.
	queueDelay = 10 * time.Millisecond
	maxLatency = 50 * time.Millisecond // more is a stall, or the queue of another program

	// Cloud volumes count up to 256 KiB as one operation, so a smaller step would waste their limit.
	minStep = 256 << 10
	maxStep = 4 << 20

	minDepth   = 2 // one step keeps the disk busy while the next one starts
	usualDepth = 4 // steps grow before their number does
	maxDepth   = 32

	assumedRate = 128 << 20 // bytes per second, until the disk has been measured
	cacheRate   = 20 << 30  // a faster step has not reached the disk

	sampleTime    = 100 * time.Millisecond
	probeInterval = time.Second
	keptLatencies = 5
)

// Disk is a set of Slots for large reads and writes, which callers divide into steps. Small and
// urgent I/O takes no slot, and finds the disk's queue short. It is safe for concurrent use.
//
// It measures the disk's rate while steps are in progress, and its latency from steps that find
// it idle. The slots then hold what the disk does in queueDelay plus twice its latency. If that is
// too little to fill the disk, steps take only the latency, and the next sample doubles the rate.
type Disk struct {
	slots *Slots

	mu        sync.Mutex // precedes Slots.mu
	speed     DiskSpeed
	running   int             // steps
	changed   time.Time       // when running last did
	latencies []time.Duration // the last keptLatencies
	probed    time.Time       // when a step last found the disk idle
	probing   bool            // no step has ended since then
	lowered   bool            // a sample has lowered the rate
	sample    diskSample
}

// DiskSpeed is what a Disk has measured, and the steps that suit it.
type DiskSpeed struct {
	Rate    float64 // bytes per second
	Tenants float64 // Rate divided by the rate of the busiest tenant
	Queue   int64   // bytes in progress that keep the disk busy; 0 until it has been measured
	Step    int64   // bytes
	Depth   int     // steps at once
	Latency time.Duration
}

// diskSample adds up the steps that have ended since the last change of speed.
type diskSample struct {
	busy     time.Duration // with at least one step in progress
	took     time.Duration
	steps    int64
	bytes    int64
	byTenant map[Tenant]int64
	waited   bool // a step found no free slot
}

// Step is a read or a write that has a slot.
type Step struct {
	Alone bool // no other step was in progress when it began

	disk   *Disk
	tenant Tenant
	start  time.Time
}

// NewDisk returns a Disk that has measured nothing.
func NewDisk() *Disk {
	return &Disk{
		slots:  New(usualDepth),
		speed:  DiskSpeed{Rate: assumedRate, Tenants: 1, Step: minStep, Depth: usualDepth},
		sample: diskSample{byTenant: map[Tenant]int64{}},
	}
}

// Speed returns the current estimate.
func (d *Disk) Speed() DiskSpeed {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.speed
}

// Begin waits for a turn of tenant. The caller must call End, and wait for
// nothing but the disk until then.
func (d *Disk) Begin(tenant Tenant) Step {
	turn := d.slots.Acquire(func() Tenant { return tenant })
	if turn != nil {
		<-turn
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	step := Step{disk: d, tenant: tenant, start: time.Now(), Alone: d.running == 0}
	d.addRunning(1, step.start)
	d.sample.waited = d.sample.waited || turn != nil
	if step.Alone {
		d.probed = step.start
		d.probing = true
	}
	d.resize(step.start)
	return step
}

// End frees the slot of a step that has moved bytes.
func (s Step) End(bytes int64) {
	d := s.disk
	defer d.slots.Release()
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.addRunning(-1, now)
	took := now.Sub(s.start)
	// A later step can overtake the one that found the disk idle. That wait would count as latency,
	// and lengthen the queue, so the first step to end is measured.
	isProbe := d.probing
	d.probing = false
	if bytes == 0 || float64(bytes) > cacheRate*took.Seconds() {
		return
	}
	if isProbe {
		transfer := time.Duration(float64(bytes) / d.speed.Rate * float64(time.Second))
		d.latencies = append(d.latencies, min(max(took-transfer, 0), maxLatency))
		d.latencies = slices.Delete(d.latencies, 0, max(len(d.latencies)-keptLatencies, 0))
	}
	d.sample.took += took
	d.sample.steps++
	d.sample.bytes += bytes
	d.sample.byTenant[s.tenant] += bytes
	if d.isSampleComplete() {
		d.applySample()
	}
	d.resize(now)
}

func (d *Disk) addRunning(n int, now time.Time) {
	if d.running > 0 {
		d.sample.busy += now.Sub(d.changed)
	}
	d.running += n
	d.changed = now
}

// resize lets the disk's queue run empty if a measurement of the latency is due.
func (d *Disk) resize(now time.Time) {
	if now.Sub(d.probed) >= probeInterval {
		d.slots.Resize(1)
	} else {
		d.slots.Resize(d.speed.Depth)
	}
}

// isFirstSample reports whether the slots do not allow for the disk's latency yet. They may then be
// what limits the rate, so that sample is short, and cannot lower the estimate.
func (d *Disk) isFirstSample() bool { return d.speed.Queue == 0 }

func (d *Disk) isSampleComplete() bool {
	s := &d.sample
	if s.steps < usualDepth {
		return false
	}
	if d.isFirstSample() || s.busy >= sampleTime {
		return true
	}
	enough := sampleTime
	if !d.lowered {
		// The disk may be many times faster than assumed, and producers fill their backlog meanwhile.
		// So a short sample is enough if it raises the rate.
		enough = max(sampleTime/4, s.busy)
	}
	return float64(s.bytes) >= d.speed.Rate*enough.Seconds()
}

// lowestRate returns how far the sample may lower the rate. target is how long a step should take.
func (d *Disk) lowestRate(target time.Duration) float64 {
	s := &d.sample
	switch {
	case d.isFirstSample():
		return d.speed.Rate
	case s.took/time.Duration(s.steps) > target:
		return d.speed.Rate / 2
	case s.waited:
		// The slots were full, but perhaps only during one burst. Tenants keep up to half of their limit
		// unwritten, so half the rate would stop them on a disk that keeps up.
		return d.speed.Rate * 7 / 8
	default:
		return d.speed.Rate // a disk with little to do shows only that it is at least this fast
	}
}

// applySample updates the speed, and starts the next sample.
func (d *Disk) applySample() {
	s := d.sample
	if n := len(d.latencies); n > 0 {
		// Most errors are too high: an fsync or a readahead was in the queue.
		d.speed.Latency = slices.Sorted(slices.Values(d.latencies))[n/4]
	}
	target := queueDelay + 2*d.speed.Latency

	measured := float64(s.bytes) / s.busy.Seconds()
	rate := min(max(measured, d.lowestRate(target)), d.speed.Rate*2) // one stall or burst changes little
	d.lowered = d.lowered || rate < d.speed.Rate
	d.speed.Rate = rate

	queue := d.speed.Rate * target.Seconds()
	d.speed.Queue = int64(math.Ceil(queue))
	filled := float64(s.bytes/s.steps) / float64(d.speed.Step) // below 1 if files have less than a step
	d.speed.Step = min(max(int64(queue)/usualDepth/minStep*minStep, minStep), maxStep)
	depth := math.Ceil(queue / (filled * float64(d.speed.Step)))
	d.speed.Depth = int(min(max(depth, minDepth), maxDepth))

	var most int64
	for _, bytes := range s.byTenant {
		most = max(most, bytes)
	}
	// An average, or one short write of a small tenant would halve the part of a large one.
	d.speed.Tenants += (float64(s.bytes)/float64(most) - d.speed.Tenants) / 4
	d.sample = diskSample{byTenant: map[Tenant]int64{}}
}
