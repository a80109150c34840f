//go:build e2e

package goodput

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// table has every pair of values of its columns in some row.
var table = []tableRow{
	{"host", "kafka-go", "tenant", 256, secure, quiet},
	{"host", "franz-go", "late", 256, plaintext, quiet},
	{"host", "sarama", "none", 256, plaintext, quiet},
	{"host", "librdkafka", "late", 1024, secure, quiet},
	{"host", "java", "none", 1024, secure, fast},

	{"shared", "kafka-go", "none", 1024, plaintext, quiet},
	{"shared", "franz-go", "none", 1024, secure, quiet},
	{"shared", "sarama", "late", 256, secure, fast},
	{"shared", "librdkafka", "tenant", 256, plaintext, quiet},
	{"shared", "java", "late", 256, plaintext, quiet},

	{"1Mbit", "kafka-go", "none", 256, plaintext, quiet},
	{"1Mbit", "franz-go", "none", 256, secure, quiet},
	{"1Mbit", "sarama", "tenant", 1024, plaintext, quiet},
	{"1Mbit", "librdkafka", "none", 256, secure, fast},
	{"1Mbit", "java", "late", 1024, plaintext, quiet},

	{"250kbit", "kafka-go", "late", 1024, secure, quiet},
	{"250kbit", "franz-go", "tenant", 1024, plaintext, fast},
	{"250kbit", "sarama", "none", 256, plaintext, quiet},
	{"250kbit", "librdkafka", "late", 256, plaintext, quiet},
	{"250kbit", "java", "none", 256, secure, quiet},

	{"150ms", "kafka-go", "tenant", 256, plaintext, fast},
	{"150ms", "franz-go", "late", 256, secure, quiet},
	{"150ms", "sarama", "tenant", 1024, secure, quiet},
	{"150ms", "librdkafka", "none", 1024, plaintext, quiet},
	{"150ms", "java", "tenant", 256, secure, quiet},
}

// crowds are rows of 300 to 600 clients with requests of 100 to 250 kB. A quarter as many devices restart.
var crowds = []tableRow{
	{"shared", "sarama", "none", 256, plaintext, quiet},
	{"250kbit", "kafka-go", "none", 256, plaintext, steady},
	{"250kbit", "franz-go", "none", 256, plaintext, sibling},
}

// "make e2e" runs these rows, with shortSeed. They lose nothing, so they need no other broker.
var shortRows = []string{"shared_sarama", "250kbit_sarama", "150ms_kafka-go"}

const shortSeed = 1

// tableRow is one fleet with its library's default settings.
type tableRow struct {
	link     string // a key of links
	library  string // a key of producerKinds
	limit    string // none, tenant, or late for a quota that is set while the fleet runs
	memory   int64  // memory.limit in MiB
	listener string
	neighbor string
}

const (
	plaintext, secure = "plaintext", "tls"

	// Each row has a quiet team, which is another tenant unless the neighbor is a sibling.
	quiet   = "quiet"
	fast    = "fast"    // a fleet of another tenant writes as fast as it can
	steady  = "steady"  // four producers with a user of their own in the fleet's tenant write 13 MB/s
	sibling = "sibling" // the quiet team has a user of its own in the fleet's tenant
)

// The clients of the link host use loopback. The others have Linux's default congestion control.
var links = map[string]link.Options{
	"host":    {},
	"shared":  oneLink(20),
	"1Mbit":   ownLinks(1),
	"250kbit": ownLinks(0.25),
	"150ms":   {RoundTrip: 150 * time.Millisecond, Congestion: "cubic"},
}

// producerKinds has each library's request timeout, and the most records that it has in flight for one partition.
var producerKinds = map[string]struct {
	timeout  time.Duration
	inFlight int
}{
	"kafka-go":   {10 * time.Second, 100},
	"franz-go":   {20 * time.Second, 500},
	"sarama":     {30 * time.Second, math.MaxInt},
	"librdkafka": {60 * time.Second, math.MaxInt},
	"java":       {30 * time.Second, 5},
}

func (r tableRow) columns() []string {
	return []string{r.link, r.library, r.limit, fmt.Sprint(r.memory, "MiB"), r.listener, r.neighbor}
}

func TestEachPairOfValuesMeetsInTheTable(t *testing.T) {
	want := []int{5, 5, 3, 2, 2, 2} // values of each column
	for a := range want {
		for b := range a {
			pairs := map[[2]string]bool{}
			for _, r := range table {
				pairs[[2]string{r.columns()[a], r.columns()[b]}] = true
			}
			if len(pairs) != want[a]*want[b] {
				t.Errorf("columns %d and %d have %d pairs, want %d: %v", b, a, len(pairs), want[a]*want[b], pairs)
			}
		}
	}
}

// draw chooses 40 to 200 clients. Their backlog takes the link or the limit between half their timeout and
// three times as long.
func (r tableRow) draw(random *rand.Rand) trial {
	// These bound the time and the memory of a run.
	const longest, mostBytes = 90 * time.Second, 300e6

	x := trial{tableRow: r, path: links[r.link], size: 40 + random.IntN(161)}
	timeout := producerKinds[r.library].timeout
	shortest := timeout.Seconds() / 2
	seconds := shortest * math.Pow(min(3*timeout, longest).Seconds()/shortest, random.Float64())
	if x.path.Separate && r.limit == "none" {
		x.size = min(x.size, int(mostBytes*float64(x.size)/(x.rate()*seconds)))
	}
	x.backlog = int(math.Ceil(min(x.rate()*seconds, mostBytes) / float64(x.size*recordBytes)))
	return x
}

func (r tableRow) drawCrowd(random *rand.Rand) trial {
	x := trial{tableRow: r, path: links[r.link], size: 300 + random.IntN(301), backlog: 10 + random.IntN(16)}
	x.label = "crowd_" + x.name()
	x.restarts = x.size / 4
	return x
}

// TestTableOfLinks must pass before a rule of sockbuf, mempool or read.go changes. SEED repeats a run, and
// -run TableOfLinks/shared_kafka-go selects rows.
func TestTableOfLinks(t *testing.T) {
	if !sandbox.Enter(t) {
		return
	}
	seed := uint64(shortSeed)
	if soak.On {
		seed = rand.Uint64N(1e6)
	}
	if text := os.Getenv("SEED"); text != "" {
		_, err := fmt.Sscan(text, &seed)
		harness.Must(t, err)
	}
	t.Logf("SEED=%d", seed)
	runTogether(t, drawTable(seed), func(t *testing.T, x trial, m machine) {
		got := m.run(t, x, harness.Binary(t))
		got.checkBroker(t)
		switch {
		case x.hopeless:
		case x.longest > 0:
			if got.missing > 0 || got.took > x.longest {
				t.Errorf("got %d missing records after %v, want none within %v", got.missing, got.took, x.longest)
			}
		case got.missing > 0 || got.copies > got.records*3/100:
			x.compare(t, m, got)
		}
	})
}

func drawTable(seed uint64) (trials []trial) {
	random := func(row int) *rand.Rand { return rand.New(rand.NewPCG(seed, uint64(row))) }
	for i, r := range table {
		if soak.On || slices.Contains(shortRows, r.link+"_"+r.library) {
			trials = append(trials, r.draw(random(i)))
		}
	}
	if !soak.On {
		return trials
	}
	for i, r := range crowds {
		trials = append(trials, r.drawCrowd(random(len(table)+i)))
	}
	return append(trials, fixedRows...)
}

// compare fails if another broker does clearly better, or if the manual does not predict the timeouts.
func (x trial) compare(t *testing.T, m machine, got result) {
	var others sync.WaitGroup
	for _, other := range []string{harness.NewestRelease, kafka} {
		test := func(t *testing.T) {
			binary := kafka
			if other != kafka {
				binary = harness.Release(t, harness.Releases[other])
			}
			if theirs := m.run(t, x, binary); theirs.clearlyBetterThan(got) {
				t.Errorf("%d records are missing and %d stored twice, but only %d and %d on %s",
					got.missing, got.copies, theirs.missing, theirs.copies, other)
			}
		}
		others.Go(func() { t.Run(other, test) })
	}
	others.Wait()
	if !x.timesOut() {
		t.Error("producers time out, although they meet the manual's rules")
	}
}

// timesOut applies the rules of "When producers time out" in docs/quotas.md, and of "A fleet after an outage" in
// docs/proxies.md.
func (x trial) timesOut() bool {
	kind := producerKinds[x.library]
	each := float64(min(x.fleet().records()/x.size, kind.inFlight) * recordBytes)
	available := x.rate()
	if x.path.Separate {
		atOnce := float64(x.memory<<20) / 8 / min(each, 1e6)
		available = min(available, atOnce*x.path.Mbit*1e6/8)
	}
	return available*usablePart < float64(x.size+x.restarts)*each/cmp.Or(x.timeout, kind.timeout).Seconds()
}

// usablePart is what TCP and the logins leave of a rate.
const usablePart = 0.8

// clearlyBetterThan asks for half as many missing records, or for half as many copies without more of those.
// The difference must also exceed 1% of the records, or 3% for copies.
func (r result) clearlyBetterThan(other result) bool {
	losesLess := r.missing <= other.missing/2 && other.missing-r.missing > r.records/100
	copiesLess := r.copies <= other.copies/2 && other.copies-r.copies > r.records*3/100
	return losesLess || (copiesLess && r.missing <= other.missing)
}

// machine lets trials overlap while they mostly wait. A starved machine would look like a slow link.
type machine struct {
	load   *semaphore.Weighted
	starts <-chan time.Time // a fleet takes most of its CPU time while it connects
}

const wholeMachine = 9

func (x trial) load() int64 {
	switch {
	case x.neighbor == fast:
		return wholeMachine
	case x.rate() > 10e6, x.neighbor == steady:
		return 3
	case x.rate() > 3e6, x.size >= 300, x.library == "librdkafka", x.library == "java": // those have a thread for each client
		return 2
	}
	return 1
}

func (m machine) run(t *testing.T, x trial, binary string) result {
	harness.Must(t, m.load.Acquire(t.Context(), x.load()))
	defer m.load.Release(x.load())
	<-m.starts
	return x.run(t, binary)
}

// runTogether runs a subtest for each trial: first those beside a fast fleet, and then the longest.
func runTogether(t *testing.T, trials []trial, test func(*testing.T, trial, machine)) {
	m := machine{semaphore.NewWeighted(wholeMachine), time.Tick(3 * time.Second)}
	slices.SortStableFunc(trials, func(a, b trial) int {
		return cmp.Or(cmp.Compare(b.load()/wholeMachine, a.load()/wholeMachine), cmp.Compare(b.needed(), a.needed()))
	})
	var running sync.WaitGroup
	for _, x := range trials {
		running.Go(func() { t.Run(x.name(), func(t *testing.T) { test(t, x, m) }) })
		time.Sleep(100 * time.Millisecond) // keeps that order
	}
	running.Wait()
}
