package turns

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// queueDelay is how long the disk needs for the steps in its queue, apart from its own latency.
	// An fsync waits for that queue about three times, so a quiet tenant's synced write grows with it.
	// With much less, the disk falls idle whenever a goroutine is late with the next step.
	queueDelay = 10 * time.Millisecond

	// shortQueueDelay replaces queueDelay while small commits wait behind the steps, and for shortQueueTime after
	// the last one. That can cost a fast disk a tenth of its throughput, so large writes alone keep the long
	// queue. With a shorter time, a producer of a few records per second would find the queue long again.
	shortQueueDelay = 2 * time.Millisecond
	shortQueueTime  = time.Second

	// The queue is short only while steps are in progress for at least fullUse of the time. A disk with time to spare
	// has no standing queue, so smaller steps would only cost CPU and hold up larger commits. Beside writes of
	// 100 MB/s to a disk of 500, they took a fifth of a busy tenant's throughput, and helped no quiet one.
	fullUse = 0.75

	// The queue also covers this many latencies. With one, steps that take only the latency would measure
	// about the rate that was assumed, and it would barely rise. More lengthen each fsync on a distant disk.
	queuedLatencies = 2

	// A step that takes more than maxLatency has met a stall, or the queue of another program. With a higher
	// bound, those lengthen the queue more. With a lower one, a disk that is that far away is not filled.
	maxLatency = 50 * time.Millisecond

	// Cloud volumes count up to 256 KiB as one operation, so a smaller step would waste their limit.
	// A larger one lengthens the shortest queue, of minDepth steps, which is 26 ms at 20 MB/s.
	minStep = 256 << 10
	// maxStep matters only above about 1.6 GB/s, or on a distant disk. Larger steps there make turns coarser,
	// and let logs collect more before an early write. Smaller ones take more calls. The value is a guess.
	maxStep = 4 << 20

	// One step keeps the disk busy while the next one starts. More lengthen the queue of a slow disk.
	minDepth = 2
	// Steps grow before their number does. With a higher usualDepth, the same queue has smaller steps, and
	// takes more calls. With a lower one, a tenant waits longer for a slot. It is also the depth at the
	// start, and the fewest steps of a sample. The value is a guess.
	usualDepth = 4
	// Each step in progress blocks a thread. With a lower maxDepth, files that have less than a step
	// each cannot fill a fast or distant disk. The value is a guess.
	maxDepth = 32

	// assumedRate is in bytes per second, until the disk has been measured. With more, a first backfill
	// puts more at risk on a slow disk. With less, it waits on a fast one. The value is a guess.
	assumedRate = 128 << 20
	// A step that is faster than cacheRate has not reached the disk, and is not measured. With a higher
	// value, such steps inflate the rate. With a lower one, a fast disk's real steps are ignored.
	cacheRate = 20 << 30

	// sampleTime is how long the disk is busy for one estimate. Longer samples follow a change of speed
	// later, and in shorter ones a single fsync looks like a slow disk. The value is a guess.
	sampleTime = 100 * time.Millisecond
	// Until the rate first falls, earlySampleTime is enough to raise it. With whole samples, the rate rose
	// barely as fast as a producer's backlog. Much shorter ones would take a burst for the disk's rate.
	earlySampleTime = sampleTime / 4

	// A sample multiplies the rate by at most maxRise, so that one burst into the disk's cache changes little.
	// With less, a fast disk's producers wait for more samples after a start.
	maxRise = 2
	// A sample of slow steps leaves at least leftAfterSlowSteps of the rate. With less, one stall stops the
	// producers. With more, the queue stays long for more samples after the disk has slowed down.
	leftAfterSlowSteps = 1.0 / 2
	// Full slots without slow steps may be only one burst, so such a sample leaves leftAfterFullSlots. Tenants
	// keep up to half of their limit unwritten, so half the rate would stop them on a disk that keeps up.
	// At 1, a rate that is slightly too high would stay.
	leftAfterFullSlots = 7.0 / 8

	// DiskSpeed.Tenants is a moving average of about tenantSamples. With one, a short write of a small tenant
	// would halve the part of a large one. With many, a part follows a second backfill late.
	tenantSamples = 4

	// A busy disk's queue runs empty once per probeInterval, to measure the latency. More frequent probes
	// cost throughput, and rarer ones follow a change later. The value is a guess.
	probeInterval = time.Second
	// The latency is taken from the last keptLatencies probes. More follow a change later, and with fewer, a
	// short disturbance spoils all of them. The value is a guess.
	keptLatencies = 5
	// Most errors are too high, because an fsync or a readahead was in the queue. So the latency is the one a
	// quarter of the way up from the shortest. With a higher divisor, one lucky probe would shorten the queue.
	latencyRankDivisor = 4
)

// Disk is a set of Slots for large reads and writes, which callers divide into steps. Small and
// urgent I/O takes no slot, and finds the disk's queue short. It is safe for concurrent use.
//
// It measures the disk's rate while steps are in progress, and its latency from steps that find
// it idle. The slots then hold what the disk does in queueDelay plus twice its latency. If that is
// too little to fill the disk, steps take only the latency, and the next sample doubles the rate.
// After Delayed, they hold less for a while, if the disk is in full use.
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
	filled    float64         // the part of a step that the last sample's steps had; below 1 if files have less
	sampled   time.Time       // when the last sample ended
	use       float64         // the part of that sample's time with a step in progress
	delayed   time.Time       // when a small commit last waited behind steps
	short     bool            // the slots are sized for shortQueueDelay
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
		slots:   New(usualDepth),
		sampled: time.Now(),
		speed:   DiskSpeed{Rate: assumedRate, Tenants: 1, Step: minStep, Depth: usualDepth},
		sample:  diskSample{byTenant: map[Tenant]int64{}},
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

// Delayed reports a small commit that has run from start until now, and for which a client waits. If it was
// slow beside steps that keep the disk busy, the next ones find a shorter queue.
func (d *Disk) Delayed(start time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	besideSteps := d.running > 0 || d.changed.After(start)
	if besideSteps && now.Sub(start) > shortQueueDelay {
		d.delayed = now
		d.resize(now)
	}
}

func (d *Disk) addRunning(n int, now time.Time) {
	if d.running > 0 {
		d.sample.busy += now.Sub(d.changed)
	}
	d.running += n
	d.changed = now
}

// resize follows the small commits, and lets the disk's queue run empty if a measurement of the latency is due.
func (d *Disk) resize(now time.Time) {
	if short := d.use >= fullUse && now.Sub(d.delayed) < shortQueueTime; short != d.short && !d.isFirstSample() {
		d.short = short
		d.sizeQueue()
	}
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
		enough = max(earlySampleTime, s.busy)
	}
	return float64(s.bytes) >= d.speed.Rate*enough.Seconds()
}

// stepTime returns how long a step should take.
func (d *Disk) stepTime() time.Duration {
	delay := queueDelay
	if d.short {
		delay = shortQueueDelay
	}
	return delay + queuedLatencies*d.speed.Latency
}

// lowestRate returns how far the sample may lower the rate.
func (d *Disk) lowestRate() float64 {
	s := &d.sample
	switch {
	case d.isFirstSample():
		return d.speed.Rate
	case s.took/time.Duration(s.steps) > d.stepTime():
		return d.speed.Rate * leftAfterSlowSteps
	case s.waited:
		return d.speed.Rate * leftAfterFullSlots
	default:
		return d.speed.Rate // a disk with little to do shows only that it is at least this fast
	}
}

// applySample updates the speed, and starts the next sample.
func (d *Disk) applySample() {
	s := d.sample
	if n := len(d.latencies); n > 0 {
		d.speed.Latency = slices.Sorted(slices.Values(d.latencies))[n/latencyRankDivisor]
	}
	measured := float64(s.bytes) / s.busy.Seconds()
	rate := min(max(measured, d.lowestRate()), d.speed.Rate*maxRise)
	d.lowered = d.lowered || rate < d.speed.Rate
	d.speed.Rate = rate
	d.filled = float64(s.bytes/s.steps) / float64(d.speed.Step)
	d.use = s.busy.Seconds() / d.changed.Sub(d.sampled).Seconds()
	d.sampled = d.changed
	d.sizeQueue()

	var most int64
	for _, bytes := range s.byTenant {
		most = max(most, bytes)
	}
	d.speed.Tenants += (float64(s.bytes)/float64(most) - d.speed.Tenants) / tenantSamples
	d.sample = diskSample{byTenant: map[Tenant]int64{}}
}

// sizeQueue derives the steps from the rate and the latency.
func (d *Disk) sizeQueue() {
	queue := d.speed.Rate * d.stepTime().Seconds()
	d.speed.Queue = int64(math.Ceil(queue))
	d.speed.Step = min(max(int64(queue)/usualDepth/minStep*minStep, minStep), maxStep)
	depth := math.Ceil(queue / (d.filled * float64(d.speed.Step)))
	d.speed.Depth = int(min(max(depth, minDepth), maxDepth))
}
