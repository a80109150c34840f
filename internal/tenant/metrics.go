package tenant

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/series"
)

var (
	resourceLabels = []string{"pool", "user", "resource"}

	usageDesc = prometheus.NewDesc("kaasd_tenant_usage",
		"What the tenant holds on this broker, in bytes or as a count.", resourceLabels, nil)
	limitDesc = prometheus.NewDesc("kaasd_tenant_limit",
		"Limit of the pool in the quota policy.", resourceLabels, nil)
	rejectionsDesc = prometheus.NewDesc("kaasd_tenant_rejections_total",
		"Requests of the tenant that were rejected at a limit or at the broker's capacity, or that a limit in observe mode would have.", resourceLabels, nil)
	bytesDesc = prometheus.NewDesc("kaasd_tenant_bytes_total",
		"Bytes that the tenant produced or fetched.", []string{"pool", "user", "direction"}, nil)
	requestSecondsDesc = prometheus.NewDesc("kaasd_tenant_request_seconds_total",
		"Time that the broker spent on the tenant's requests.", []string{"pool", "user"}, nil)
	budgetUsageDesc = prometheus.NewDesc("kaasd_budget_usage",
		"What all tenants hold of a resource, in bytes or as a count.", []string{"resource"}, nil)
	budgetLimitDesc = prometheus.NewDesc("kaasd_budget_limit",
		"The broker's capacity for a resource that the tenants share.", []string{"resource"}, nil)
)

// Collector exports a Ledger. Pools and unowned state always have series. Users share
// maxUsers: first those with a recent rejection, then those with the largest part of any resource.
type Collector struct {
	ledger   *Ledger
	maxUsers int

	mu    sync.Mutex
	users map[*account]*userSeries
	other Counters
	shown []AdminBudget
}

// AdminBudget is a budget for state that belongs to no tenant, such as ACLs.
type AdminBudget struct {
	Resource string
	Size     int64
	Used     func() int64
}

// Show exports budgets beside those of the Ledger.
func (c *Collector) Show(budgets ...AdminBudget) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shown = append(c.shown, budgets...)
}

// userSeries is what a Collector remembers about a user between scrapes.
type userSeries struct {
	counter    series.Counter[Counters]
	rejectedAt time.Time
	status     Status  // of the current scrape
	part       float64 // the user's largest fraction of any resource
	hasSeries  bool
}

var _ prometheus.Collector = (*Collector)(nil)

// NewCollector returns a Collector that gives series to maxUsers users (metrics.max.entities).
func NewCollector(l *Ledger, maxUsers int) *Collector {
	return &Collector{ledger: l, maxUsers: maxUsers}
}

// Describe implements prometheus.Collector.
func (*Collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{usageDesc, limitDesc, rejectionsDesc, bytesDesc, requestSecondsDesc, budgetUsageDesc, budgetLimitDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	c.mu.Lock()
	defer c.mu.Unlock()
	emitBudget := func(resource string, used, size int64) {
		out <- prometheus.MustNewConstMetric(budgetUsageDesc, prometheus.GaugeValue, float64(used), resource)
		out <- prometheus.MustNewConstMetric(budgetLimitDesc, prometheus.GaugeValue, float64(size), resource)
	}
	totals, sizes := c.ledger.Budgets()
	for r := range NumResources {
		if sizes[r] > 0 {
			emitBudget(r.String(), totals[r], sizes[r])
		}
	}
	for _, b := range c.shown {
		emitBudget(b.Resource, b.Used(), b.Size)
	}

	now := time.Now()
	rows := map[[2]string]*Status{} // by labels, which two long names can share
	users := map[*account]*userSeries{}
	var ranked []*userSeries
	for _, a := range c.ledger.liveAccounts() {
		s := c.ledger.status(a)
		if s.Name.User == "" {
			addRow(rows, s)
			continue
		}
		u := cmp.Or(c.users[a], &userSeries{})
		u.observe(s, totals, now)
		users[a] = u
		ranked = append(ranked, u)
	}
	c.users = users

	other := Status{}
	fold := func(u *userSeries) {
		u.hasSeries = false
		u.counter.Update(u.status.Counters, false, &c.other)
		other.Used = sum(other.Used, u.status.Used)
	}
	byRank := func(a, b *userSeries) int {
		return cmp.Or(cmp.Compare(b.rank(now), a.rank(now)), a.status.Name.Compare(b.status.Name))
	}
	for _, u := range series.Assign(c.maxUsers, slices.Values(ranked), byRank, fold) {
		u.hasSeries = true
		u.counter.Update(u.status.Counters, true, &c.other)
		u.status.Counters = u.counter.Own
		addRow(rows, u.status)
	}
	if other.Counters = c.other; other != (Status{}) {
		rows[[2]string{"", kafka.OtherLabel}] = &other
	}
	for labels, s := range rows {
		s.collect(out, labels[0], labels[1])
	}
}

func (u *userSeries) observe(s Status, totals Amounts, now time.Time) {
	if s.Counters.Rejections != u.counter.Reported.Rejections {
		u.rejectedAt = now
	}
	u.status = s
	u.part = 0
	for r, used := range s.Used {
		u.part = max(u.part, float64(used)/float64(max(totals[r], used, 1)))
	}
}

// rank is highest for the user that most needs a series. One that has a series counts
// double, so that users of a similar size do not take turns.
func (u *userSeries) rank(now time.Time) float64 {
	rank := u.part
	if u.hasSeries {
		rank *= 2
	}
	if now.Sub(u.rejectedAt) < series.Hold {
		rank += 2
	}
	return rank
}

func addRow(rows map[[2]string]*Status, s Status) {
	pool, user := s.Name.Labels()
	labels := [2]string{pool, user}
	if same := rows[labels]; same != nil {
		s.Used = sum(s.Used, same.Used)
		s.Limits = sum(s.Limits, same.Limits)
		s.Counters = s.Counters.Plus(same.Counters)
	}
	rows[labels] = &s
}

func sum(a, b Amounts) Amounts {
	for r, n := range b {
		a[r] += n
	}
	return a
}

// collect omits the resources that the tenant does not use, unless they have a limit.
func (s *Status) collect(out chan<- prometheus.Metric, pool, user string) {
	emit := func(d *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, kind, value, append([]string{pool, user}, labels...)...)
	}
	for r := range NumResources {
		used, allowed, rejections := s.Used[r], s.Limits[r], s.Counters.Rejections[r]
		if used == 0 && allowed == 0 && rejections == 0 {
			continue
		}
		emit(usageDesc, prometheus.GaugeValue, float64(used), r.String())
		emit(rejectionsDesc, prometheus.CounterValue, float64(rejections), r.String())
		if allowed > 0 {
			emit(limitDesc, prometheus.GaugeValue, float64(allowed), r.String())
		}
	}
	if !s.Name.IsZero() || user == kafka.OtherLabel {
		emit(bytesDesc, prometheus.CounterValue, float64(s.Counters.ProducedBytes), "produce")
		emit(bytesDesc, prometheus.CounterValue, float64(s.Counters.FetchedBytes), "fetch")
		emit(requestSecondsDesc, prometheus.CounterValue, s.Counters.RequestTime.Seconds())
	}
}
