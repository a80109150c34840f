//go:build e2e

package goodput

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

// queue is a share group with dead letters, and the producer of its jobs.
type queue struct {
	stopSubmitting func()

	mu   sync.Mutex
	jobs []job // by number
}

// job has the times at which a job was handed to its producer, to a worker, and to the reader of the letters.
type job struct {
	submitted           time.Time
	deliveries, letters []time.Time
}

func fails(job int) bool { return job%50 == 0 }

// startQueue submits 100 jobs of 1 kB a second. Four workers reject every fiftieth.
func startQueue(t *testing.T, to target) *queue {
	connect := func(options ...kgo.Opt) *kgo.Client {
		login := kgo.SASL(plain.Auth{User: "queue", Pass: "queue"}.AsMechanism())
		return newClient(t, target{plain: to.login}, append(options, login)...)
	}
	harness.CreateTopic(t, []string{to.plain}, "jobs", 3, nil)
	harness.CreateTopic(t, []string{to.plain}, "dlq.jobs", 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")})
	producer := connect(kgo.ClientID("submitter"), kgo.DefaultProduceTopic("jobs"))
	harness.SetGroupConfigs(t, producer, "workers", "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")

	q := &queue{}
	for range 4 {
		worker := connect(kgo.ClientID("worker"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
		go q.read(t.Context(), worker, func(number int, r *kgo.Record) {
			q.jobs[number].deliveries = append(q.jobs[number].deliveries, time.Now())
			if fails(number) {
				r.Ack(kgo.AckReject)
			} else {
				r.Ack(kgo.AckAccept)
			}
		})
	}
	go q.read(t.Context(), connect(kgo.ConsumeTopics("dlq.jobs")), func(number int, _ *kgo.Record) {
		q.jobs[number].letters = append(q.jobs[number].letters, time.Now())
	})

	ctx, cancel := context.WithCancel(t.Context())
	var submitting sync.WaitGroup
	submitting.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			q.mu.Lock()
			number := len(q.jobs)
			q.jobs = append(q.jobs, job{submitted: time.Now()})
			q.mu.Unlock()
			producer.Produce(t.Context(), &kgo.Record{Value: numberedValue(number, 1000)}, nil)
		}
	})
	q.stopSubmitting = func() {
		cancel()
		submitting.Wait()
	}
	return q
}

// read calls handle with q.mu held. The client recovers from errors by itself, and addTo counts what they cost.
func (q *queue) read(ctx context.Context, client *kgo.Client, handle func(number int, r *kgo.Record)) {
	for ctx.Err() == nil {
		for r := range client.PollFetches(ctx).RecordsAll() {
			if len(r.Value) < numberBytes {
				continue // a letter without its copy counts as missing
			}
			number, _ := strconv.Atoi(string(r.Value[:numberBytes]))
			q.mu.Lock()
			handle(number, r)
			q.mu.Unlock()
		}
	}
}

// addTo waits for the last jobs. A job's wait ends with its first delivery, and that of its letter begins there.
func (q *queue) addTo(t *testing.T, result *mixedResult) {
	isPending := func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		for number, j := range q.jobs {
			if len(j.deliveries) == 0 || fails(number) && len(j.letters) == 0 {
				return true
			}
		}
		return false
	}
	for deadline := time.Now().Add(time.Minute); isPending() && time.Now().Before(deadline); {
		time.Sleep(100 * time.Millisecond)
	}
	repeated := 0
	add := func(r *row, from time.Time, arrivals []time.Time) {
		r.records++
		if len(arrivals) == 0 {
			r.missing++
			return
		}
		r.copies += len(arrivals) - 1
		if len(arrivals) > 1 && result.isSteady(arrivals[0]) {
			repeated++
		}
		if result.isSteady(from) {
			r.waits = append(r.waits, arrivals[0].Sub(from))
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for number, j := range q.jobs {
		add(result.row("queue jobs"), j.submitted, j.deliveries)
		if fails(number) && len(j.deliveries) > 0 {
			add(result.row("queue letters"), j.deliveries[0], j.letters)
		} else if len(j.letters) > 0 {
			t.Errorf("job %d has a letter, and no worker has rejected it", number)
		}
	}
	if repeated > 0 {
		t.Errorf("%d jobs or letters were repeated, although no restart has interrupted them", repeated)
	}
}
