package peaks

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"kaasd/internal/limit"
	"kaasd/internal/quota/model"
)

var firstDay = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// days is a table whose wall clock moves by whole days. Each day is a run of its own.
type days struct {
	*Table
	n int
}

func newDays(bytes int) *days { return &days{Table: NewTable(bytes, firstDay)} }

func (d *days) wall() time.Time { return firstDay.AddDate(0, 0, d.n) }

// produce counts one request, an hour of samples after the last.
func (d *days) produce(user string, bytes, excess int64) {
	d.SetTime(d.wall(), 0)
	d.second += 3600
	d.Add(Client{user, "app", "app"}, model.Produce, Sample{Bytes: bytes, Excess: excess})
}

func (d *days) snapshot() *Snapshot {
	d.SetTime(d.wall(), 0)
	return d.Snapshot(Selection{All: true}).Sort()
}

func (d *days) month() *Month { return &Month{Now: d.wall(), Snapshots: []*Snapshot{d.snapshot()}} }

// restore returns the table of another run, which has read data.
func restore(t *testing.T, data []byte, bytes, n int) *days {
	t.Helper()
	stored, err := Decode(data, "cluster")
	if err != nil {
		t.Fatal(err)
	}
	d := &days{NewTable(bytes, firstDay.AddDate(0, 0, n)), n}
	d.Restore(stored)
	return d
}

func TestLevelsEncloseTheirRates(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		rate := math.Exp2(60*r.Float64() - 9)
		if l := levelOf(rate); l.least() >= rate || l.most() < rate || l.most() > 1.001*l.least() {
			t.Fatalf("got %g to %g for %g", l.least(), l.most(), rate)
		}
	}
}

// The model keeps every day, and never restarts.
func TestPeaksCoverTheLast31DaysAcrossRestarts(t *testing.T) {
	random, d := rand.New(rand.NewPCG(1, 2)), newDays(1<<20)
	var sizes, excesses []int64
	for d.n = range 200 {
		sizes = append(sizes, 60*(1+random.Int64N(1000)))
		excesses = append(excesses, max(random.Int64N(10)-8, 0))
		d.produce("alice", sizes[d.n], excesses[d.n])
		if random.IntN(5) == 0 {
			d.Table = restore(t, d.snapshot().Encode("cluster"), 1<<20, d.n).Table
		}

		from := max(d.n-31, 0)
		var excess int64
		for _, n := range excesses[from:] {
			excess += n
		}
		s := d.month().Summary()
		if got, want := s.Users[0].Produce, float64(slices.Max(sizes[from:])/60); got < want || got > 1.001*want {
			t.Fatalf("day %d: got a peak of %g, want %g", d.n, got, want)
		}
		if got := s.Users[0].ProduceLimited.ExcessBytes; got != float64(excess) {
			t.Fatalf("day %d: got an excess of %g, want %d", d.n, got, excess)
		}
		if got, want := s.Since.YearDay(), firstDay.AddDate(0, 0, from).YearDay(); got != want {
			t.Fatalf("day %d: got peaks since day %d, want %d", d.n, got, want)
		}
	}
	d.n += Days
	if s := d.month().Summary(); len(s.Users) > 0 || d.names[Users].bytes != 0 {
		t.Errorf("after an idle month: got %+v in %d bytes, want nothing", s.Users, d.names[Users].bytes)
	}
}

func TestPeaksOfTheFutureExpire(t *testing.T) {
	d := newDays(1 << 20)
	d.n = 1000
	d.produce("alice", 60, 0)
	restarted := restore(t, d.snapshot().Encode("cluster"), 1<<20, 0)
	if s := restarted.month().Summary(); len(s.Users) != 1 || s.Users[0].LastActiveAt.After(firstDay) || s.MeasuredSeconds != 0 {
		t.Errorf("got %+v, want alice, and no time in the future", s)
	}
	restarted.n = Days
	if s := restarted.month().Summary(); len(s.Users) > 0 {
		t.Errorf("got %+v a month later, want nothing", s.Users)
	}
}

func TestPeaksKeepTheHighestWithinTheirMemory(t *testing.T) {
	large := newDays(1 << 20)
	for i := range 1000 {
		large.produce(fmt.Sprint("user", i), int64(60*(1+i)), 0)
	}
	small := restore(t, large.snapshot().Encode("cluster"), 20<<10, 0)
	s, table := small.month().Summary(), small.names[Users]
	hasHighest := slices.ContainsFunc(s.Users, func(p Peak) bool { return p.Name == "user999" })
	if !hasHighest || !s.Incomplete || large.month().Coverage().Incomplete || table.bytes > table.maxBytes+1000 {
		t.Errorf("got %d users in %d of %d bytes, the highest: %t, marked: %t", len(s.Users), table.bytes, table.maxBytes, hasHighest, s.Incomplete)
	}
}

// fillMonth gives users traffic in both directions on every day, and returns how many the table keeps.
func fillMonth(d *days, users int) int {
	for d.n = range Days + 1 {
		d.SetTime(d.wall(), 0)
		for i := range users {
			for k := range model.Kind(model.Directions) {
				d.Add(Client{fmt.Sprintf("application-%05d", i), "app", "app"}, k, Sample{Bytes: int64(1000 + i)})
			}
		}
	}
	return len(d.names[Users].byName)
}

func TestAMonthOfTenThousandUsersFitsInto256MiB(t *testing.T) {
	d := newDays(int(limit.NewBudgets(256 << 20).Peaks))
	if got := fillMonth(d, 10_000); got != 10_000 || d.month().Coverage().Incomplete {
		t.Errorf("got %d users in %d bytes", got, d.names[Users].bytes)
	}
}

// BenchmarkMonth reports the heap that a user's full month takes, and how many fit into the budget of 256 MiB.
func BenchmarkMonth(b *testing.B) {
	const users = 10_000
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for b.Loop() {
		before, d := heap(), newDays(int(limit.NewBudgets(256<<20).Peaks))
		fillMonth(d, users)
		b.ReportMetric((heap()-before)/users, "heap-B/user")
		b.ReportMetric(float64(d.names[Users].maxBytes/(d.names[Users].bytes/users)), "users")
	}
}

func TestPagesAddUpToTheSnapshot(t *testing.T) {
	d := newDays(1 << 30)
	for i := range 2*pageUsers + 1 {
		d.produce(fmt.Sprint(i), 60, 0)
	}
	whole := d.snapshot()
	page := func(from string) *Snapshot {
		s, err := Decode(whole.Page(from).Encode(""), "")
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	joined, pages := page(""), 1
	for from, found := joined.NextPage(); found; from, found = joined.NextPage() {
		joined.Append(page(from))
		pages++
	}
	if !bytes.Equal(joined.Encode(""), whole.Encode("")) || pages != 3 {
		t.Errorf("%d pages differ from the whole", pages)
	}
}
