package metric

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// SeriesBytes is about the memory that one series takes during a scrape.
const SeriesBytes = 350

// Source computes many series at each scrape. A prometheus.Collector would allocate, check and
// sort the labels of every sample, which takes most of a scrape of thousands of pools.
type Source interface {
	// Descs returns all metrics that Gather can add.
	Descs() []*Desc
	// Gather adds the current samples, in an order that does not vary between scrapes.
	Gather(t *Table)
}

// Collector adapts a Source to any prometheus.Registerer. A Registry unwraps it again.
func Collector(s Source) prometheus.Collector {
	if len(s.Descs()) > maxFamilies {
		panic("too many metrics in one source")
	}
	return &collector{Source: s}
}

type collector struct {
	Source
	sets atomic.Int64 // label sets in the last scrape; a map that grows to that size would hash each one several times
}

func (c *collector) newTable() *Table { return newTable(int(c.sets.Load())) }

func (c *collector) fill(t *Table) {
	c.Gather(t)
	c.sets.Store(int64(len(t.sets)))
}

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range c.Descs() {
		out <- d.prometheus()
	}
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	t := c.newTable()
	c.fill(t)
	for d, f := range t.families {
		desc := d.prometheus()
		for _, m := range f.Metric {
			out <- sample{desc, m}
		}
	}
}

type sample struct {
	desc   *prometheus.Desc
	metric *dto.Metric
}

func (s sample) Desc() *prometheus.Desc { return s.desc }

func (s sample) Write(out *dto.Metric) error {
	out.Label, out.Gauge, out.Counter, out.Histogram = s.metric.Label, s.metric.Gauge, s.metric.Counter, s.metric.Histogram
	return nil
}

// namesOnly reserves the names of a collector, and collects nothing.
type namesOnly struct{ *collector }

func (namesOnly) Collect(chan<- prometheus.Metric) {}

// Registry is a prometheus.Registry that gathers each Source directly, in the order of their
// registration. It is safe for concurrent use.
type Registry struct {
	plain *prometheus.Registry

	mu      sync.Mutex
	sources []*collector // replaced, never modified
}

var (
	_ prometheus.Registerer = (*Registry)(nil)
	_ prometheus.Gatherer   = (*Registry)(nil)
)

// NewRegistry returns an empty Registry.
func NewRegistry() *Registry { return &Registry{plain: prometheus.NewRegistry()} }

// Register implements prometheus.Registerer.
func (r *Registry) Register(c prometheus.Collector) error {
	source, ok := c.(*collector)
	if !ok {
		return r.plain.Register(c)
	}
	if err := r.plain.Register(namesOnly{source}); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sources = append(slices.Clone(r.sources), source)
	return nil
}

// MustRegister implements prometheus.Registerer.
func (r *Registry) MustRegister(collectors ...prometheus.Collector) {
	for _, c := range collectors {
		if err := r.Register(c); err != nil {
			panic(err)
		}
	}
}

// Unregister implements prometheus.Registerer.
func (r *Registry) Unregister(c prometheus.Collector) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sources = slices.DeleteFunc(slices.Clone(r.sources), func(source *collector) bool { return source == c })
	return r.plain.Unregister(c)
}

// Gather implements prometheus.Gatherer. If a Source panics, it returns the other metrics too.
func (r *Registry) Gather() ([]*dto.MetricFamily, error) { return r.GatherAfter(time.Time{}) }

// GatherAfter is Gather for a scraper whose last scrape ended at lastScrape; see Table.CounterSince.
func (r *Registry) GatherAfter(lastScrape time.Time) ([]*dto.MetricFamily, error) {
	families, err := r.plain.Gather()
	r.mu.Lock()
	sources := r.sources
	r.mu.Unlock()
	for _, s := range sources {
		t := s.newTable()
		t.lastScrape = lastScrape
		err = errors.Join(err, gather(s, t))
		for _, f := range t.families {
			families = append(families, &f.MetricFamily)
		}
	}
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return families, err
}

func gather(s *collector, t *Table) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("gather %T: panic: %v", s.Source, cause)
		}
	}()
	s.fill(t)
	return nil
}
