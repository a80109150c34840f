package txn

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// flinkJob makes the requests of Flink's exactly-once sink (connector 5.0.0), which has one
// transactional ID for each subtask and checkpoint.
type flinkJob struct {
	*fixture
	interval    time.Duration
	maxRejected int                   // restarts in a row
	delay       time.Duration         // of the last restart
	checkpoint  int                   // the last completed one
	commits     map[string]EndRequest // of that checkpoint, by ID
	producers   []kafka.Producer      // of the next checkpoint, by subtask
}

// runFlinkJob runs test on a job that has filled the budget. The job has 8 subtasks, a
// checkpoint every 10 s and 512 MiB. Without SOAK, it is scaled down to 32 MiB.
func runFlinkJob(t *testing.T, test func(j *flinkJob, subtasks int)) {
	memory, subtasks, interval, maxRejected := int64(32<<20), 2, 33*time.Second, 8
	if soak.On {
		memory, subtasks, interval, maxRejected = 512<<20, 8, 10*time.Second, 2
	}
	synctest.Test(t, func(t *testing.T) {
		j := &flinkJob{fixture: newFixture(t, true), interval: interval, maxRejected: maxRejected}
		j.options.MaxTimeout = time.Hour // the sink's default transaction timeout
		j.options.Sync = false
		SetBudget(j.options.Tenants, limit.NewBudgets(memory).Transactions)
		j.restart()
		ofBob, err := j.commitAs(bob, "bob")
		j.must(err)
		j.must(j.start(subtasks))
		j.run(2 * time.Hour)
		test(j, subtasks)
		_, err = j.End(t.Context(), time.Now(), "bob", ofBob)
		j.must(err)
	})
}

func flinkID(subtask, checkpoint int) string { return fmt.Sprintf("sink-%d-%d", subtask, checkpoint) }

func (j *flinkJob) initID(subtask, checkpoint int) (kafka.Producer, error) {
	time.Sleep(time.Millisecond) // makes the order of expiry deterministic
	return j.Init(j.t.Context(), time.Now(), flinkID(subtask, checkpoint), kafka.NoProducer, testTimeoutMs, alice)
}

// start restores the last checkpoint. Each subtask repeats its commits, probes, and takes
// the ID of the next checkpoint. It may do so before the other subtasks have started.
func (j *flinkJob) start(subtasks int) error {
	j.t.Helper()
	j.producers = make([]kafka.Producer, subtasks)
	for subtask := range subtasks {
		for old := subtask; old < len(j.commits); old += subtasks {
			id := flinkID(old, j.checkpoint)
			if _, err := j.End(j.t.Context(), time.Now(), id, j.commits[id]); err != nil {
				j.t.Fatalf("the job has lost its checkpoint: %v", err)
			}
		}
		if err := j.probe(subtask, subtasks); err != nil {
			return err
		}
		var err error
		if j.producers[subtask], err = j.initID(subtask, j.checkpoint+1); err != nil {
			return err
		}
	}
	return nil
}

// probe initializes the IDs after the checkpoint until one is new. Unless that was the first
// one, it goes on with a subtask that a rescale may have removed. The next probe finds the
// new IDs too, so n restarts in a row create about n*n/2 IDs for each subtask.
func (j *flinkJob) probe(subtask, subtasks int) error {
	for checkpoint := j.checkpoint + 1; ; checkpoint++ {
		p, err := j.initID(subtask, checkpoint)
		switch {
		case err != nil:
			return err
		case p.Epoch > 0:
		case checkpoint == j.checkpoint+1:
			return nil
		default:
			return j.probe(subtask+subtasks, subtasks)
		}
	}
}

func (j *flinkJob) write() {
	j.t.Helper()
	for subtask, p := range j.producers {
		j.must(j.Add(j.t.Context(), time.Now(), flinkID(subtask, j.checkpoint+1), p, []Participant{first}, alice))
	}
}

// run completes checkpoints for a while.
func (j *flinkJob) run(d time.Duration) {
	j.t.Helper()
	for range d / j.interval {
		j.write()
		time.Sleep(j.interval)
		j.checkpoint++
		j.commits = map[string]EndRequest{}
		for subtask, p := range j.producers {
			id, end := flinkID(subtask, j.checkpoint), EndRequest{Producer: p, Commit: true, BumpEpoch: true}
			var err error
			j.producers[subtask], err = j.initID(subtask, j.checkpoint+1)
			j.must(err)
			_, err = j.End(j.t.Context(), time.Now(), id, end)
			j.must(err)
			j.commits[id] = end
		}
	}
}

// restore is start, retried with the delays of Flink's default restart strategy. One probe
// can be larger than the budget, but it then expires in favor of the next one.
func (j *flinkJob) restore(subtasks int) {
	j.t.Helper()
	for rejected := 0; ; rejected++ {
		err := j.start(subtasks)
		if err == nil {
			return
		}
		if rejected == j.maxRejected {
			j.t.Fatalf("%d restarts in a row failed: %v", rejected+1, err)
		}
		j.want(err, kafka.PolicyViolation)
		j.backOff()
	}
}

func (j *flinkJob) backOff() {
	j.delay = min(max(j.delay*3/2, time.Second), time.Minute)
	time.Sleep(j.delay)
}

// crashLoop fails before each checkpoint.
func (j *flinkJob) crashLoop(subtasks int, d time.Duration) {
	j.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); j.backOff() {
		j.restore(subtasks)
	}
}

func TestFlinkSinkRecoversAtAFullBudget(t *testing.T) {
	soak.RacedInSoak(t)
	for name, fail := range map[string]func(j *flinkJob, subtasks int){
		"one failure, stop and broker restart": func(j *flinkJob, n int) {
			j.write()
			j.must(j.start(n))
			time.Sleep(2 * time.Hour)
			j.restart()
			j.must(j.start(n))
		},
		"crash loop and broker restart": func(j *flinkJob, n int) {
			j.crashLoop(n, 90*time.Minute)
			j.restart()
		},
		"crash loop, stop and broker restart": func(j *flinkJob, n int) {
			j.crashLoop(n, 90*time.Minute)
			time.Sleep(2 * time.Hour)
			j.restart()
		},
		"rescale": func(j *flinkJob, n int) {
			for _, subtasks := range []int{n / 2, n + n/2} {
				j.must(j.start(subtasks))
				j.run(70 * time.Minute)
				j.write()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			runFlinkJob(t, func(j *flinkJob, subtasks int) {
				fail(j, subtasks)
				j.restore(subtasks)
				j.run(70 * time.Minute)
			})
		})
	}
}

// A checkpoint timer that is late catches up, so its lag counts like a longer timeout. The
// 378 IDs of 32 MiB last two subtasks 18.9 s, of which the timeout takes 10 s.
func TestFlinkSinkNeedsRoomForLateCheckpoints(t *testing.T) {
	for lag, want := range map[time.Duration]kafka.Code{8 * time.Second: kafka.NoError, 10 * time.Second: kafka.PolicyViolation} {
		synctest.Test(t, func(t *testing.T) {
			const subtasks, interval = 2, 100 * time.Millisecond
			f := newFixture(t, true)
			f.options.Sync = false
			SetBudget(f.options.Tenants, limit.NewBudgets(32<<20).Transactions)
			f.options.MaxTimeout = 10 * time.Second
			f.restart()
			var err error
			start := time.Now()
			time.Sleep(lag)
			for i := 0; i < subtasks*300 && err == nil; i++ {
				time.Sleep(time.Until(start.Add(time.Duration(i/subtasks) * interval)))
				_, err = f.Init(t.Context(), time.Now(), flinkID(i%subtasks, i/subtasks), kafka.NoProducer, 10_000, tenant.Owner{})
			}
			f.want(err, want)
		})
	}
}

func TestOnlyAProbedIDExpiresEarly(t *testing.T) {
	for steps, want := range map[string]kafka.Code{ // i initializes, r recovers, t runs a transaction
		"ii": kafka.PolicyViolation, "iii": kafka.NoError, "iiit": kafka.PolicyViolation,
		"iiitii": kafka.PolicyViolation, "irrr": kafka.PolicyViolation,
	} {
		t.Run(steps, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, true)
				for _, step := range steps[1:] {
					switch step {
					case 'i':
						f.must(f.init(kafka.NoProducer))
					case 'r':
						f.must(f.init(f.producer))
					case 't':
						f.must(f.write())
						f.must(f.end(true))
					}
				}
				f.options.Tenants.SetBudget(tenant.TransactionalIDBytes, tenant.Budget{Size: entryOverhead * 3 / 2})
				f.restart()
				_, err := f.commitAs(tenant.Owner{}, "new")
				f.want(err, kafka.PolicyViolation)
				time.Sleep(maxScanAge + time.Second)
				_, err = f.commitAs(tenant.Owner{}, "new")
				f.want(err, want)
			})
		})
	}
}
