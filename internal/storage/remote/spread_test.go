package remote

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/test/soak"
)

// upload is a checkpoint or a merge.
type upload struct {
	at    time.Duration
	bytes int64
}

// busiestWindow returns the most bytes that were uploaded within one window, less the largest upload.
func busiestWindow(uploads []upload, window time.Duration) int64 {
	var sum, most, largest int64
	first := 0
	for _, u := range uploads {
		sum += u.bytes
		for ; uploads[first].at <= u.at-window; first++ {
			sum -= uploads[first].bytes
		}
		most = max(most, sum)
		largest = max(largest, u.bytes)
	}
	return most - largest
}

// policyRun applies the checkpoint policy to tails without data, so that it can cover hours at any rate.
type policyRun struct {
	logs   int
	length time.Duration
	write  func(at time.Duration, log int) int64 // the bytes that arrive in one step
	event  func(at time.Duration, r *policyRun)  // optional

	unshifted bool // as if no tail were ever shifted

	all         []*Log
	now         time.Duration
	checkpoints []upload
	ages        []time.Duration // of each tail that became due
	oldest      time.Duration   // age that any tail has reached
}

const policyStep = 500 * time.Millisecond

// steadily divides a rate in MB/s evenly.
func steadily(rate float64, logs int) func(time.Duration, int) int64 {
	return func(time.Duration, int) int64 { return int64(rate * 1e6 * policyStep.Seconds() / float64(logs)) }
}

func (r policyRun) run(c *cluster) *policyRun {
	n := c.open() // its scheduler does not run
	defer n.session.Load().cancel()
	for i := range r.logs {
		r.all = append(r.all, &Log{session: n.session.Load(), partition: partition(int32(i)), config: c.config})
	}
	start := time.Now()
	var v survey
	for ; r.now < r.length; r.now += policyStep {
		if r.event != nil {
			r.event(r.now, &r)
		}
		b := newBlock("", v.head.object+1, wal.Extent{})
		b.added, b.own, b.walBytes = start.Add(r.now), true, v.head.bytes
		for i, l := range r.all {
			if size := r.write(r.now, i); size > 0 {
				l.tail.end++
				l.tail.bytes += size
				l.tail.batches = append(l.tail.batches, entry{block: b, size: uint32(size), next: l.tail.end})
				v.head.bytes += size
			}
		}
		if v.head.bytes > b.walBytes {
			v.head.object += int64(policyStep / defaultWALInterval)
		}
		for _, l := range r.all {
			if len(l.tail.batches) == 0 {
				continue
			}
			if r.unshifted {
				l.spread.shifted = true
			}
			age := b.added.Sub(l.tail.batches[0].block.added)
			r.oldest = max(r.oldest, age)
			if l.checkpointDue(b.added, v.head.bytes-l.tail.batches[0].block.walBytes, &v) {
				r.ages = append(r.ages, age)
				r.checkpoint(l)
			}
		}
	}
	return &r
}

func (r *policyRun) checkpoint(l *Log) {
	if list := l.tail.batches; len(list) > 0 {
		r.checkpoints = append(r.checkpoints, upload{r.now, l.tail.bytes})
		l.spread.checkpointed(list[len(list)-1].block.added)
		l.tail = tail{end: l.tail.end, batches: list[:0]}
	}
}

// wantSpread checks the checkpoints after a given time against a rate in MB/s.
func (r *policyRun) wantSpread(c *cluster, after time.Duration, rate float64) {
	c.Helper()
	const window = 10 * time.Second
	later := slices.DeleteFunc(slices.Clone(r.checkpoints), func(u upload) bool { return u.at <= after })
	if len(later) < 2*r.logs {
		c.Errorf("got %d checkpoints, want at least two of each of %d logs", len(later), r.logs)
	}
	if got := float64(busiestWindow(later, window)) / (rate * 1e6 * window.Seconds()); got > 4 {
		c.Errorf("in ten seconds, checkpoints uploaded %.1f times the average and one tail, want at most 4", got)
	}
}

// wantUsualCost compares with a run without shifts.
func (r policyRun) wantUsualCost(c *cluster) {
	c.Helper()
	with := r.run(c)
	r.unshifted = true
	without := r.run(c)
	if got, usual := len(with.checkpoints), len(without.checkpoints); usual == 0 || float64(got) > 1.05*float64(usual) {
		c.Errorf("got %d checkpoints, want at most 5%% more than %d", got, usual)
	}
	if got, usual := with.oldest, without.oldest; got > usual {
		c.Errorf("the oldest tail reached %v, want at most %v", got, usual)
	}
}

func TestCheckpointsOfSteadyWritesAreSpread(t *testing.T) {
	soak.NeverRaced(t)
	for _, rate := range []float64{0.05, 1, 5, 12} {
		for _, logs := range []int{4, 32, 500} {
			t.Run(fmt.Sprintf("%gMBps-%d", rate, logs), func(t *testing.T) {
				simulate(t, func(c *cluster) {
					policyRun{logs: logs, length: 20 * time.Minute, write: steadily(rate, logs)}.run(c).wantSpread(c, 0, rate)
				})
			})
		}
	}
}

func TestCheckpointsAreSpreadAgainAfterTheyCoincide(t *testing.T) {
	const logs, rate, at = 32, 5, 3*time.Minute + 50*time.Second
	steady := steadily(rate, logs)
	during := func(length time.Duration, bytes int64) func(time.Duration, int) int64 {
		return func(now time.Duration, log int) int64 {
			if now >= at-length && now < at {
				return bytes
			}
			return steady(now, log)
		}
	}
	for name, r := range map[string]policyRun{
		"DeleteRecords": {write: steady, event: func(now time.Duration, r *policyRun) {
			if now == at || now == at-2*time.Minute {
				for _, l := range r.all {
					r.checkpoint(l)
				}
			}
		}},
		"failed checkpoints": {write: steady, event: func(now time.Duration, r *policyRun) {
			if now == at-time.Minute {
				for _, l := range r.all {
					l.retryAt = time.Now().Add(at)
				}
			}
		}},
		"a full spool":        {write: during(policyStep, 55e6)},
		"a restarted program": {write: during(40*time.Second, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				r.logs, r.length = logs, 10*time.Minute
				r.run(c).wantSpread(c, at+5*time.Second, rate)
			})
		})
	}
}

// A job's average is that of the interval in which its tails become due.
func TestEachRunOfAJobIsSpread(t *testing.T) {
	for _, logs := range []int{32, 500} {
		simulate(t, func(c *cluster) {
			job := steadily(5, logs)
			write := func(at time.Duration, log int) int64 {
				switch {
				case log == logs: // another team keeps the WAL moving
					return 1
				case at%(5*time.Minute) < 30*time.Second:
					return job(at, log)
				}
				return 0
			}
			r := policyRun{logs: logs + 1, length: time.Hour, write: write}
			r.run(c).wantSpread(c, 0, 2.5)
			r.wantUsualCost(c)
		})
	}
}

func TestShiftsCostFewCheckpoints(t *testing.T) {
	soak.NeverRaced(t)
	every := func(period time.Duration, bytes int64) func(time.Duration, int) int64 {
		return func(at time.Duration, _ int) int64 {
			if at%period == 0 {
				return bytes
			}
			return 0
		}
	}
	for name, r := range map[string]policyRun{
		"4 MiB a minute, which fills the spool": {logs: 500, write: every(time.Second, 4<<20/60)},
		"4 MiB a minute in large batches":       {logs: 100, write: every(15*time.Second, 1<<20)},
		"a small record every five minutes":     {logs: 100, write: every(5*time.Minute, 100)},
		"a large record every five minutes":     {logs: 100, write: every(5*time.Minute, 1<<20)},
		"batches at random times": {logs: 100, write: func(at time.Duration, log int) int64 {
			if rand.NewPCG(uint64(at), uint64(log)).Uint64()%20 == 0 {
				return 700 << 10
			}
			return 0
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				r.length = time.Hour
				r.wantUsualCost(c)
			})
		})
	}
}

// This is the worst case: each shift adds a whole checkpoint, and the next DeleteRecords asks for another.
func TestShiftsAreRationed(t *testing.T) {
	const logs, period, calls = 8, 50 * time.Second, 72
	simulate(t, func(c *cluster) {
		r := policyRun{logs: logs, length: calls * period, write: steadily(1, logs), event: func(at time.Duration, r *policyRun) {
			if at%period == 0 {
				for _, l := range r.all {
					r.checkpoint(l)
				}
			}
		}}.run(c)
		if got, limit := len(r.ages), logs*(savedShifts+calls/shiftPeriod+1); got == 0 || got > limit {
			c.Errorf("got %d checkpoints between the calls, want 1 to %d", got, limit)
		}
	})
}

func TestOnlyTheFirstTailAndDefaultLimitsAreShifted(t *testing.T) {
	const logs = 8
	for name, tt := range map[string]struct {
		prepare     func(*cluster)
		change      func(*Log)
		first, then time.Duration // the shortest age of the first tails, and the age of all others
	}{
		"defaults":        {first: 34 * time.Second, then: time.Minute},
		"interval set":    {prepare: func(c *cluster) { c.options.CheckpointInterval = 2 * time.Minute }, first: 69 * time.Second, then: 2 * time.Minute},
		"segment.ms":      {prepare: func(c *cluster) { c.config.SegmentAge = 50 * time.Second }, first: 50 * time.Second, then: 50 * time.Second},
		"retention.bytes": {prepare: func(c *cluster) { c.config.RetentionBytes = 2.1e6 }, first: 10 * time.Second, then: 10 * time.Second},
		"coordinator":     {change: func(l *Log) { l.partition.Topic = "__kaasd_groups" }, first: time.Minute, then: time.Minute},
		"inherited":       {change: func(l *Log) { l.inheritedEnd = math.MaxInt64; l.session.takeovers.Store(1) }, first: time.Minute, then: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				if tt.prepare != nil {
					tt.prepare(c)
				}
				r := policyRun{logs: logs, length: 10 * time.Minute, write: steadily(0.2*logs, logs), event: func(at time.Duration, r *policyRun) {
					for i := 0; at == 0 && tt.change != nil && i < logs; i++ {
						tt.change(r.all[i])
					}
				}}.run(c)
				equal(c, "shortest first tail", slices.Min(r.ages).Truncate(time.Second), tt.first)
				later := r.ages[len(r.ages)-3*logs:]
				equal(c, "later tails", slices.Compact(later), []time.Duration{tt.then})
			})
		})
	}
}

// The logs are real here. To keep the test short, their batches are small and the interval is a tenth of the default.
func TestUploadsOfARunningStoreAreSpread(t *testing.T) {
	soak.NeverRaced(t)
	const logs, interval = 48, 6 * time.Second
	rounds := 40
	if soak.On {
		rounds = 540 // through the second merges
	}
	simulate(t, func(c *cluster) {
		c.options.CheckpointInterval, c.options.GCDelay = interval, interval
		n := c.start()
		all := n.ownAll(logs)
		const perRound = 24
		value := strings.Repeat("x", 100)
		tailBytes := int64(perRound * len(batchOf(value)))
		start := time.Now()
		var mu sync.Mutex
		var checkpoints, merges []upload
		n.bucket.SetHook(func(call objecttest.Call) fault.Fault {
			mu.Lock()
			defer mu.Unlock()
			switch u := (upload{time.Since(start), int64(len(call.Data))}); {
			case call.Method != objecttest.Put || path.Ext(call.Name) != ".segment":
			case u.bytes < 2*tailBytes:
				checkpoints = append(checkpoints, u)
			default:
				merges = append(merges, u)
			}
			return fault.Fault{}
		})
		for range rounds * perRound {
			for _, l := range all {
				c.send(l, value)
			}
			time.Sleep(interval / perRound)
		}
		n.bucket.SetHook(nil)
		mu.Lock()
		defer mu.Unlock()
		if len(merges) < logs {
			c.Errorf("got %d merges, want at least one for each of %d logs", len(merges), logs)
		}
		if got, limit := len(checkpoints), logs*rounds; got > limit {
			c.Errorf("got %d checkpoints in %d intervals, want at most %d", got, rounds, limit)
		}
		levels := int64(1 + rounds/512)
		if got, limit := busiestWindow(checkpoints, interval/6), 4*logs*tailBytes/6; got > limit {
			c.Errorf("checkpoints uploaded %d bytes in a sixth of the interval, want at most %d", got, limit)
		}
		if got, limit := busiestWindow(merges, 2*interval), 4*logs*tailBytes*2*levels; got > limit {
			c.Errorf("merges uploaded %d bytes in two intervals, want at most %d", got, limit)
		}
		for i, l := range all {
			if got, want := len(c.values(l)), rounds*perRound*len(value); got != want {
				c.Errorf("partition %d has %d bytes of values, want %d", i, got, want)
			}
		}
	})
}
