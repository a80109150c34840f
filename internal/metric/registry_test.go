package metric

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

var (
	testGauge     = NewDesc("usage", "Usage.", "user", "direction")
	testCounter   = NewDesc("bytes_total", "Bytes.", "user", "direction")
	testHistogram = NewDesc("wait_seconds", "Waits.")
)

type sourceFunc func(*Table)

func (sourceFunc) Descs() []*Desc    { return []*Desc{testGauge, testCounter, testHistogram} }
func (f sourceFunc) Gather(t *Table) { f(t) }

func TestRegistryAgreesWithPrometheus(t *testing.T) {
	source := sourceFunc(func(t *Table) {
		for i, user := range []string{"a\"\n", "b", "c\xff", "b"} {
			t.Gauge(testGauge, float64(i), user, "fetch")
			t.Counter(testCounter, float64(10*i), user, "fetch")
		}
		t.Histogram(testHistogram, 3, 1.5, map[float64]uint64{1: 2})
	})
	own, plain := NewRegistry(), prometheus.NewPedanticRegistry()
	for _, reg := range []prometheus.Registerer{own, plain} {
		reg.MustRegister(Collector(source))
		With(reg).Gauge("other", "Other.").Set(7)
	}
	got, err := own.Gather()
	want, plainErr := plain.Gather()
	if err != nil || plainErr != nil || len(got) != 4 {
		t.Fatalf("got %d families and the errors %v and %v", len(got), err, plainErr)
	}
	same := cmp.Comparer(func(a, b *dto.MetricFamily) bool { return a.String() == b.String() })
	if diff := cmp.Diff(want, got, same); diff != "" {
		t.Error(diff)
	}
	if own.Register(Collector(source)) == nil {
		t.Error("the same names were registered twice")
	}
}

func TestPanicOfASourceKeepsOtherMetrics(t *testing.T) {
	reg := NewRegistry()
	reg.MustRegister(Collector(sourceFunc(func(*Table) { panic("broken") })))
	With(reg).Gauge("other", "Other.")
	families, err := reg.Gather()
	if len(families) != 1 || err == nil || !strings.Contains(err.Error(), "broken") {
		t.Errorf("got %d families and %v, want 1 and the panic", len(families), err)
	}
}

// A prometheus.Collector allocates about 15 times per sample.
func TestSamplesShareAllocations(t *testing.T) {
	users := make([]string, 1000)
	for i := range users {
		users[i] = fmt.Sprint("user-", i)
	}
	reg := NewRegistry()
	reg.MustRegister(Collector(sourceFunc(func(t *Table) {
		for _, user := range users {
			for _, direction := range []string{"produce", "fetch"} {
				t.Gauge(testGauge, 1, user, direction)
				t.Counter(testCounter, 1, user, direction)
			}
		}
	})))
	allocations := testing.AllocsPerRun(3, func() { _, _ = reg.Gather() })
	if got := allocations / float64(4*len(users)); got > 1.5 {
		t.Errorf("got %.1f allocations per sample, want at most 1.5", got)
	}
}
