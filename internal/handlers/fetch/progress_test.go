package fetch_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "kaasd/internal/handlers/handlerstest"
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

	// One request of every connection costs less than one second of progressPercent.
	// Beyond that request_percentage does not hold, because it throttles for 1 s at most.
	progressPercent = 5 // of one thread: the tightest limit on request time
	requestCost     = time.Millisecond
	floodCost       = 10 * time.Millisecond
)

// progressLimits are byte rates as multiples of progressRate. 0 is no limit.
type progressLimits struct {
	quota, pool, total float64
	allTopics          float64 // one rule for all topics
	oneTopic           float64 // a rule for topic t

	burst time.Duration // of the pool and the rules; 0 is the default of 1 s
}

// requestLimits are limits on request time as multiples of progressPercent. 0 is no limit.
type requestLimits struct{ quota, pool float64 }

// TestProgressUnderALimit runs consumers with an endless backlog, producers and lookups under
// one set of limits. A round is the time that the tightest limit needs for one largest batch per
// consumer. The bounds are:
//
//   - A consumer gets records at least once per turn, which is three rounds and 5 s.
//   - Each of its n partitions does so once in n turns.
//   - A quiet consumer never waits, however many there are. Greedy ones may double a round.
//   - A response without records shows no partition that has some.
//   - A lag monitor never waits, and other lookups and producers only for their own kind.
//   - Fetches, lookups and writes each stay within 1% of the rate. So does request time.
//     See leastFetched for the exception.
//   - A limit on request time adds 1 s to each turn and wait. See startRequestFlood for costly requests.
func TestProgressUnderALimit(t *testing.T) {
	soak.NeverRaced(t)
	kinds := []progressLimits{
		{quota: 1}, {pool: 1}, {total: 1}, {allTopics: 1},
		{quota: 1, pool: 2, total: 3}, {quota: 1.5, pool: 1, allTopics: 2}, {quota: 1, pool: 1},
		{pool: 2, allTopics: 1}, {quota: 1, oneTopic: 0.25},
	}
	// These starve consumers that lose their slot in one limit while they wait for another.
	// In the last, one of two readers on a connection would take all slots of a topic rule.
	seeds := []uint64{33, 62, 71}
	for seed := range soak.Runs(9, 1800) {
		seeds = append(seeds, seed)
	}
	run := func(name string, seed uint64, limits progressLimits, requests requestLimits) {
		t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newProgressRun(t, seed, limits, requests).run() })
		})
	}
	for _, seed := range seeds {
		run("bytes", seed, kinds[int(seed)%len(kinds)], requestLimits{})
	}
	requestKinds := []requestLimits{{quota: 1}, {pool: 1}, {quota: 1, pool: 2}, {quota: 2, pool: 1}}
	for seed := range soak.Runs(2, 120) {
		run("requests", seed, progressLimits{}, requestKinds[int(seed)%len(requestKinds)])
	}
	for seed := range soak.Runs(2, 360) {
		run("both", seed, kinds[int(seed)%len(kinds)], requestKinds[int(seed)%len(requestKinds)])
	}
	liveKinds := []liveConsumers{{quiet: 20}, {quiet: 4, greedy: 30}, {quiet: 4}, {quiet: 40}}
	for seed := range soak.Runs(4, 108) {
		t.Run(fmt.Sprint("live ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newProgressRun(t, seed, kinds[int(seed)%len(kinds)], requestLimits{})
				r.live = liveKinds[int(seed)%len(liveKinds)]
				r.run()
			})
		})
	}
	if soak.On {
		// These lose credit with the default burst; see leastFetched.
		const burst = 10 * time.Second
		run("burst", 12, progressLimits{allTopics: 1, burst: burst}, requestLimits{quota: 1})
		run("burst", 17, progressLimits{pool: 1, oneTopic: 0.25, burst: burst}, requestLimits{})
		run("burst", 26, progressLimits{pool: 1, oneTopic: 0.25, burst: burst}, requestLimits{})
	}
}

// progressRun is one seed of TestProgressUnderALimit.
type progressRun struct {
	*Fixture
	random     *rand.Rand // only for the setup
	limits     progressLimits
	requests   requestLimits
	live       liveConsumers
	consumers  int // with a backlog
	largest    int // batch size
	logs       []ProgressLog
	start      time.Time
	kafkaModel bool
	clients    int
	running    sync.WaitGroup

	mu    sync.Mutex
	used  map[string]int // by kind of traffic, within the span; microseconds for "requests"
	waits []*longestWait
}

func pickOne[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func newProgressRun(t *testing.T, seed uint64, limits progressLimits, requests requestLimits) *progressRun {
	random := rand.New(rand.NewPCG(seed, 0))
	r := &progressRun{random: random, limits: limits, requests: requests, used: map[string]int{}, start: time.Now()}
	r.largest = pickOne(random, 6000, 18_000, 30_000)
	kafkaModel, clustered, mixed := random.IntN(2) == 0, random.IntN(3) == 0, random.IntN(2) == 0
	maxBytes := pickOne(random, "57671680", "57671680", "20000")
	r.kafkaModel = kafkaModel || requests.quota > 0 // the user model only stores request_percentage
	if !r.limitsBytes() {
		r.largest = 900 // sizes do not matter, and every fetch returns the whole backlog
	}
	t.Logf("%+v, requests %+v, batches of %d, mixed %v, kafka model %v, clustered %v, fetch.max.bytes %s",
		limits, requests, r.largest, mixed, r.kafkaModel, clustered, maxBytes)
	r.Fixture = NewFixture(t, func(s *Setup) {
		s.Properties = map[string]string{"fetch.max.bytes": maxBytes}
		if r.kafkaModel {
			WithKafkaModel(s)
		}
	})
	if clustered {
		remote := &FakeRemote{TwoBrokers: TwoBrokers{Cluster: r.Cluster}, Leader: 1}
		r.Cluster, r.RemoteStore = remote, remote
	}
	for _, name := range []string{"t", "t2"} {
		topic := r.Topic(name, progressPartitions)
		for index := range int32(progressPartitions) {
			l := ProgressLog{Topic: topic, Index: index, Batch: r.largest}
			if mixed {
				l.Batch /= pickOne(random, 1, 2, 6)
			}
			r.logs = append(r.logs, l)
			r.AppendTo(l, 6)
		}
	}
	r.Commit(metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{"share.auto.offset.reset": "earliest"}})
	r.setLimits()
	go func() { _ = r.Quotas.Run(t.Context()) }()
	return r
}

func (r *progressRun) setLimits() {
	budget := func(times float64) tenant.Rates {
		return tenant.Rates{Produce: times * progressRate, Fetch: times * progressRate, Burst: r.limits.burst}
	}
	r.Limit(r.limits.quota*progressRate, r.limits.quota*progressRate)
	everyone := policy.Selector{Users: []policy.Pattern{"*"}}
	p := &policy.Policy{
		Broker: budget(r.limits.total),
		Pools:  []policy.Pool{{Name: "p", Selector: everyone, Weight: 1, Rates: budget(r.limits.pool)}},
	}
	p.Pools[0].Request = r.requests.pool * progressPercent
	if r.requests.quota > 0 {
		r.Set(Entry("user", kafka.RequestPercentage, r.requests.quota*progressPercent))
	}
	if r.limits.allTopics > 0 {
		p.Topics = append(p.Topics, policy.Topic{Name: "t*", Rates: budget(r.limits.allTopics)})
	}
	if r.limits.oneTopic > 0 {
		p.Topics = append(p.Topics, policy.Topic{Name: "t", Rates: budget(r.limits.oneTopic)})
	}
	r.Quotas.SetPolicy(p)
}

func (r *progressRun) limitsBytes() bool { return r.limits != progressLimits{} }

func (r *progressRun) limitsRequests() bool { return r.requests != requestLimits{} }

// requestWait returns the time that a limit on request time may add to a wait.
func (r *progressRun) requestWait() time.Duration {
	if !r.limitsRequests() {
		return 0
	}
	return time.Second
}

// timeFor returns how long the rate needs for a number of the largest batches.
func (r *progressRun) timeFor(batches int) time.Duration {
	if !r.limitsBytes() {
		return 0
	}
	return time.Duration(batches*r.largest) * time.Second / progressRate
}

func (r *progressRun) run() {
	r.consumers = pickOne(r.random, 1, 2, 8, 12)
	round := r.timeFor(r.consumers)
	if r.limits.oneTopic > 0 {
		round = time.Duration(float64(round) / r.limits.oneTopic)
	}
	if r.live.greedy > 0 {
		round *= 2
	}
	r.T.Logf("%d consumers, a round of %v, and %+v", r.consumers, round, r.live)
	turn := 3*round + 5*time.Second + r.requestWait()
	for i := range r.consumers {
		r.startConsumer(i, turn)
	}
	r.startLiveConsumers(turn)
	r.startProducers()
	r.startLookups()
	if r.limitsRequests() {
		r.startRequestFlood()
	}
	r.running.Wait()

	for _, w := range r.waits {
		w.note(r.end())
		if w.longest > w.bound {
			r.T.Errorf("%s waited %v, want at most %v", w.name, w.longest, w.bound)
		}
	}
	if r.limitsBytes() {
		r.checkRate("fetches", progressRate, r.leastFetched())
		r.checkRate("lookups", progressRate, 0.99)
		r.checkRate("writes", progressRate, 0.99)
	}
	if r.limits.oneTopic > 0 {
		r.checkRate("t", r.limits.oneTopic*progressRate, 0) // the other topic may use up the quota
	}
	if r.limitsRequests() {
		r.checkRate("requests", 1e6*progressPercent/100, 0.99)
	}
}

// leastFetched returns the part of the rate that fetches must reach. A consumer that a second limit
// delays leaves its slot unused, while the others are muted until theirs. The token bucket saves
// that credit only up to its burst and one batch, so some is lost if the burst holds less than two.
func (r *progressRun) leastFetched() float64 {
	burst := max(r.limits.burst, policy.DefaultBurst)
	if r.kafkaModel && r.limits.quota == 1 && r.limits.pool != 1 {
		burst = 10 * time.Second
	}
	secondLimit := r.limits.oneTopic > 0 || r.limitsRequests()
	if secondLimit && r.consumers > 1 && burst < r.timeFor(2) {
		return 0.97
	}
	return 0.99
}

func (r *progressRun) checkRate(traffic string, rate, least float64) {
	times := float64(r.used[traffic]) / r.span().Seconds() / rate
	r.T.Logf("%s: %.4f times the rate", traffic, times)
	if times < least || times > 1.01 {
		r.T.Errorf("%s got %.4f times the rate, want %v to 1.01", traffic, times, least)
	}
}

// span returns the time in which rates are measured. The balance differs between its ends by up to
// a batch for each consumer and one for the burst. That must be at most 1% of what the tightest limit passes.
func (r *progressRun) span() time.Duration {
	enough := r.timeFor(max(800, 100*(r.consumers+1)))
	switch {
	case !r.limitsBytes():
		return 2 * time.Minute
	case r.limits.oneTopic > 0:
		return max(20*time.Minute, time.Duration(float64(enough)/r.limits.oneTopic))
	case r.live.quiet > 0 && !soak.On:
		return enough
	}
	return max(20*time.Minute, enough)
}

func (r *progressRun) end() time.Time { return r.start.Add(progressWarmUp + r.span()) }

// repeat runs a client, which sends one request in each step. Round trips differ, so that
// the seed decides the order of the clients.
func (r *progressRun) repeat(p *Peer, pause time.Duration, step func()) {
	roundTrip := 100*time.Microsecond + time.Duration(r.random.IntN(2e6))
	r.clients++
	p.ReadTime = max(p.ReadTime, requestCost)
	r.running.Go(func() {
		for time.Sleep(roundTrip); time.Now().Before(r.end()); time.Sleep(roundTrip + pause) {
			step()
			r.count("requests", int(p.ReadTime.Microseconds()))
			SitOut(p.Last.Mute)
		}
	})
}

func (r *progressRun) count(traffic string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.start) >= progressWarmUp && time.Now().Before(r.end()) {
		r.used[traffic] += n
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
