package metric

import (
	"slices"
	"strings"
	"time"
	"unique"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// maxLabels is the most labels that a Desc can have.
const maxLabels = 5

// Desc describes a metric of a Source.
type Desc struct {
	name, help string
	labels     []string
	labelsID   unique.Handle[string] // equal if labels is, and cheaper to hash and compare for each sample
	byName     []int                 // the indexes of labels, in the order of their names
}

// NewDesc returns a Desc with at most five labels.
func NewDesc(name, help string, labels ...string) *Desc {
	if len(labels) > maxLabels {
		panic("too many labels for " + name)
	}
	d := &Desc{name: name, help: help, labels: slices.Clone(labels), labelsID: unique.Make(strings.Join(labels, ","))}
	for _, label := range slices.Sorted(slices.Values(labels)) {
		d.byName = append(d.byName, slices.Index(labels, label))
	}
	return d
}

// Labels returns the number of labels.
func (d *Desc) Labels() int { return len(d.labels) }

func (d *Desc) prometheus() *prometheus.Desc {
	return prometheus.NewDesc(d.name, d.help, d.labels, nil)
}

// Table receives the samples of one Source in one scrape, and keeps their order. Of several
// samples with the same metric and labels, it keeps the first.
type Table struct {
	families map[*Desc]*family
	sets     map[labelKey]*labelSet
	last     *labelSet // consecutive samples often have the same labels
	pairs    map[[2]string]*dto.LabelPair

	lastScrape time.Time // see Registry.GatherAfter

	gauges    slab[gauge]
	counters  slab[counter]
	labelSets slab[labelSet]
}

type family struct {
	dto.MetricFamily
	index uint
}

type labelKey struct {
	names  unique.Handle[string]
	values [maxLabels]string
}

// labelSet is shared by the samples that have the same labels.
type labelSet struct {
	labelKey
	pairs    [maxLabels]*dto.LabelPair // sorted by name
	families uint64                    // by family.index, those that have a sample with these labels
}

// maxFamilies is the most metrics that a Source can have.
const maxFamilies = 64

type gauge struct {
	dto.Metric
	gauge dto.Gauge
	value float64
}

type counter struct {
	dto.Metric
	counter dto.Counter
	value   float64
}

// slab allocates values in blocks.
type slab[T any] []T

func (s *slab[T]) next() *T {
	if len(*s) == 0 {
		*s = make([]T, 64)
	}
	value := &(*s)[0]
	*s = (*s)[1:]
	return value
}

// newTable returns a table that is sized for a number of label sets.
func newTable(sets int) *Table {
	return &Table{families: map[*Desc]*family{}, sets: make(map[labelKey]*labelSet, sets), pairs: map[[2]string]*dto.LabelPair{}}
}

// Gauge adds a sample of a gauge.
func (t *Table) Gauge(d *Desc, value float64, labels ...string) {
	g := t.gauges.next()
	g.value = value
	g.gauge.Value = &g.value
	g.Gauge = &g.gauge
	t.add(d, dto.MetricType_GAUGE, &g.Metric, labels)
}

// Counter adds a sample of a counter.
func (t *Table) Counter(d *Desc, value float64, labels ...string) {
	c := t.counters.next()
	c.value = value
	c.counter.Value = &c.value
	c.Counter = &c.counter
	t.add(d, dto.MetricType_COUNTER, &c.Metric, labels)
}

// CounterSince adds a sample of a counter whose series was first gathered at since. If that was after the scraper's
// last scrape, the sample is 0, and the next one has the count. Prometheus counts only what a series gains after its
// first sample, so it would otherwise lose all that a new client did between two scrapes.
func (t *Table) CounterSince(since time.Time, d *Desc, value float64, labels ...string) {
	if !t.lastScrape.IsZero() && since.After(t.lastScrape) {
		value = 0
	}
	t.Counter(d, value, labels...)
}

// Histogram adds a sample of a histogram. buckets holds cumulative counts by upper bound.
func (t *Table) Histogram(d *Desc, count uint64, sum float64, buckets map[float64]uint64, labels ...string) {
	m := new(dto.Metric)
	_ = prometheus.MustNewConstHistogram(d.prometheus(), count, sum, buckets, labels...).Write(m) // cannot fail
	t.add(d, dto.MetricType_HISTOGRAM, m, labels)
}

func (t *Table) add(d *Desc, kind dto.MetricType, m *dto.Metric, labels []string) {
	if len(labels) != d.Labels() {
		panic("wrong number of labels for " + d.name)
	}
	f := t.families[d]
	if f == nil {
		f = &family{dto.MetricFamily{Name: &d.name, Help: &d.help, Type: kind.Enum()}, uint(len(t.families))}
		t.families[d] = f
	}
	set := t.labelSet(d, labels)
	if set.families&(1<<f.index) != 0 {
		return
	}
	set.families |= 1 << f.index
	m.Label = set.pairs[:len(labels):len(labels)]
	f.Metric = append(f.Metric, m)
}

func (t *Table) labelSet(d *Desc, values []string) *labelSet {
	key := labelKey{names: d.labelsID}
	copy(key.values[:], values)
	if t.last != nil && t.last.labelKey == key {
		return t.last
	}
	t.last = t.sets[key]
	if t.last != nil {
		return t.last
	}
	set := t.labelSets.next()
	set.labelKey = key
	for position, i := range d.byName {
		set.pairs[position] = t.pair(&d.labels[i], &set.values[i])
	}
	t.sets[key], t.last = set, set
	return set
}

func (t *Table) pair(name, value *string) *dto.LabelPair {
	key := [2]string{*name, *value}
	p := t.pairs[key]
	if p == nil {
		p = &dto.LabelPair{Name: name, Value: new(strings.ToValidUTF8(*value, "\ufffd"))}
		t.pairs[key] = p
	}
	return p
}
