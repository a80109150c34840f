package handlers

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

const (
	progressRate       = 20_000 // bytes per second of the tightest limit on all traffic
	progressPartitions = 4      // of each topic
	progressWarmUp     = time.Minute
	progressSpan       = 20 * time.Minute // in which rates are measured
)

// progressLimits are byte rates as multiples of progressRate. 0 is no limit.
type progressLimits struct {
	quota, pool, total float64
	allTopics          float64 // one rule for all topics
	oneTopic           float64 // a rule for topic t
}

// TestProgressUnderALimit runs consumers with an endless backlog, producers and lookups under
// one set of limits. A round is the time that the tightest limit needs for one largest batch per
// consumer. The bounds are:
//
//   - A consumer gets records at least once per turn, which is three rounds and 5 s.
//   - Each of its n partitions does so once in n turns.
//   - A lag monitor never waits, and other lookups and producers only for their own kind.
//   - Fetches, lookups and writes each stay within 1% of the rate. Fetches may stay 3% below it
//     if a rule stops some consumers in the middle of their slots.
func TestProgressUnderALimit(t *testing.T) {
	kinds := []progressLimits{
		{quota: 1}, {pool: 1}, {total: 1}, {allTopics: 1},
		{quota: 1, pool: 2, total: 3}, {quota: 1.5, pool: 1, allTopics: 2}, {quota: 1, pool: 1},
		{pool: 2, allTopics: 1}, {quota: 1, oneTopic: 0.25},
	}
	// These starve consumers that lose their slot in one limit while they wait for another.
	seeds := []uint64{33, 62}
	for seed := range soak.Runs(9, 1800) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newProgressRun(t, seed, kinds[int(seed)%len(kinds)]).run() })
		})
	}
}

// progressRun is one seed of TestProgressUnderALimit.
type progressRun struct {
	*fixture
	random  *rand.Rand // only for the setup
	limits  progressLimits
	largest int // batch size
	logs    []progressLog
	start   time.Time
	running sync.WaitGroup

	mu    sync.Mutex
	bytes map[string]int // by kind of traffic, within progressSpan
	waits []*longestWait
}

// progressLog is a partition whose batches have one size.
type progressLog struct {
	topic *metadata.Topic
	index int32
	batch int
}

func pickOne[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func newProgressRun(t *testing.T, seed uint64, limits progressLimits) *progressRun {
	random := rand.New(rand.NewPCG(seed, 0))
	r := &progressRun{random: random, limits: limits, bytes: map[string]int{}, start: time.Now()}
	r.largest = pickOne(random, 6000, 18_000, 30_000)
	kafkaModel, clustered, mixed := random.IntN(2) == 0, random.IntN(3) == 0, random.IntN(2) == 0
	maxBytes := pickOne(random, "57671680", "57671680", "20000")
	t.Logf("%+v, batches of %d, mixed %v, kafka model %v, clustered %v, fetch.max.bytes %s",
		limits, r.largest, mixed, kafkaModel, clustered, maxBytes)
	r.fixture = newFixture(t, func(s *setup) {
		s.properties = map[string]string{"fetch.max.bytes": maxBytes}
		if kafkaModel {
			withKafkaModel(s)
		}
	})
	if clustered {
		remote := &fakeRemote{twoBrokers: twoBrokers{r.Cluster}, leader: 1}
		r.Cluster, r.RemoteStore = remote, remote
	}
	for _, name := range []string{"t", "t2"} {
		topic := r.topic(name, progressPartitions)
		for index := range int32(progressPartitions) {
			l := progressLog{topic, index, r.largest}
			if mixed {
				l.batch /= pickOne(random, 1, 2, 6)
			}
			r.logs = append(r.logs, l)
			r.appendTo(l, 6)
		}
	}
	r.commit(metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{"share.auto.offset.reset": "earliest"}})
	r.setLimits()
	go func() { _ = r.Quotas.Run(t.Context()) }()
	return r
}

func (r *progressRun) setLimits() {
	budget := func(times float64) policy.Budget {
		return policy.Budget{Produce: times * progressRate, Fetch: times * progressRate}
	}
	r.limit(r.limits.quota*progressRate, r.limits.quota*progressRate)
	everyone := policy.Selector{Users: []policy.Pattern{"*"}}
	p := &policy.Policy{
		Broker: budget(r.limits.total),
		Pools:  []policy.Pool{{Name: "p", Selector: everyone, Limits: tenant.Limits{Weight: 1, Rates: budget(r.limits.pool)}}},
	}
	if r.limits.allTopics > 0 {
		p.Topics = append(p.Topics, policy.Topic{Name: "t*", Budget: budget(r.limits.allTopics)})
	}
	if r.limits.oneTopic > 0 {
		p.Topics = append(p.Topics, policy.Topic{Name: "t", Budget: budget(r.limits.oneTopic)})
	}
	r.Quotas.SetPolicy(p)
}

// appendTo writes batches past all limits. A record's timestamp is its offset plus one.
func (r *fixture) appendTo(l progressLog, batches int) {
	p, err := r.Partitions.Get(l.topic, l.index)
	if err != nil {
		r.t.Fatal(err)
	}
	log, _ := r.store.Lookup(kafka.TopicPartition{Topic: l.topic.Name, Partition: l.index}, l.topic.ID)
	for range batches {
		if _, err := log.Append(sizedAt(l.batch, p.Offsets().End+1), time.Now()); err != nil {
			r.t.Fatal(err)
		}
	}
}

// timeFor returns how long the rate needs for a number of the largest batches.
func (r *progressRun) timeFor(batches int) time.Duration {
	return time.Duration(batches*r.largest) * time.Second / progressRate
}

func (r *progressRun) run() {
	consumers := pickOne(r.random, 1, 2, 8, 12)
	round := r.timeFor(consumers)
	if r.limits.oneTopic > 0 {
		round = time.Duration(float64(round) / r.limits.oneTopic)
	}
	r.t.Logf("%d consumers, a round of %v", consumers, round)
	for i := range consumers {
		r.startConsumer(i, 3*round+5*time.Second)
	}
	r.startProducers()
	r.startLookups()
	r.running.Wait()

	for _, w := range r.waits {
		w.note(r.end())
		if w.longest > w.bound {
			r.t.Errorf("%s waited %v, want at most %v", w.name, w.longest, w.bound)
		}
	}
	for _, traffic := range []string{"fetches", "lookups", "writes"} {
		least := 0.99
		if traffic == "fetches" && r.limits.oneTopic > 0 {
			least = 0.97
		}
		if times := float64(r.bytes[traffic]) / progressSpan.Seconds() / progressRate; times < least || times > 1.01 {
			r.t.Errorf("%s got %.3f times the rate, want 1", traffic, times)
		}
	}
	// The rule passes as few as 200 batches, and may end with a debt of one per consumer.
	times := float64(r.bytes["t"]-consumers*r.largest) / progressSpan.Seconds() / progressRate
	if r.limits.oneTopic > 0 && times > 1.01*r.limits.oneTopic {
		r.t.Errorf("topic t got %.3f times the rate, want at most %v", times, r.limits.oneTopic)
	}
}

func (r *progressRun) end() time.Time { return r.start.Add(progressWarmUp + progressSpan) }

// repeat runs a client, which sends one request in each step. Round trips differ, so that
// the seed decides the order of the clients.
func (r *progressRun) repeat(p *peer, pause time.Duration, step func()) {
	roundTrip := 100*time.Microsecond + time.Duration(r.random.IntN(2e6))
	r.running.Go(func() {
		for time.Sleep(roundTrip); time.Now().Before(r.end()); time.Sleep(roundTrip + pause) {
			step()
			sitOut(p.last.Mute)
		}
	})
}

func (r *progressRun) count(traffic string, bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.start) >= progressWarmUp && time.Now().Before(r.end()) {
		r.bytes[traffic] += bytes
	}
}

// charged returns what the tightest limit counts of a message. Topic rules count only records.
func (r *progressRun) charged(message, records int) int {
	if r.limits.allTopics == 1 {
		return records
	}
	return message
}

// longestWait is the longest time without progress of a client or of one of its partitions.
type longestWait struct {
	name           string
	last           time.Time
	longest, bound time.Duration
}

func (r *progressRun) watch(name string, bound time.Duration) *longestWait {
	w := &longestWait{name: name, last: r.start, bound: bound}
	r.waits = append(r.waits, w)
	return w
}

func (w *longestWait) note(now time.Time) {
	w.longest = max(w.longest, now.Sub(w.last))
	w.last = now
}
