package tenant

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/metric"
	"kaasd/internal/metric/series"
)

var (
	resourceLabels = []string{"pool", "user", "resource"}

	usageDesc = metric.NewDesc("kaasd_tenant_usage",
		"What the tenant holds on this broker, in bytes or as a count.", resourceLabels...)
	limitDesc = metric.NewDesc("kaasd_tenant_limit",
		"Limit of the pool in the quota policy.", resourceLabels...)
	fairLimitDesc = metric.NewDesc("kaasd_tenant_fair_limit",
		"The tenant's fair limit on this broker, once it holds half of that and has no lower limit.", resourceLabels...)
	rejectionsDesc = metric.NewDesc("kaasd_tenant_rejections_total",
		"Requests of the tenant that were rejected at a limit or at the broker's capacity, or that a limit in observe mode would have.",
		resourceLabels...)
	bytesDesc = metric.NewDesc("kaasd_tenant_bytes_total",
		"Bytes that the tenant produced or fetched.", "pool", "user", "direction")
	requestSecondsDesc = metric.NewDesc("kaasd_tenant_request_seconds_total",
		"Time that the broker spent on the tenant's requests.", "pool", "user")
	waitSecondsDesc = metric.NewDesc("kaasd_tenant_wait_seconds_total",
		"Time in which a request of the tenant waited for the cpu, the disk, the uploads, the downloads, request memory or a sync.", resourceLabels...)
	abandonedDesc = metric.NewDesc("kaasd_tenant_abandoned_requests_total",
		"Produce requests that were discarded because their client left while they waited for a limit, the store or memory.",
		"pool", "user", "waited_for")
	budgetUsageDesc = metric.NewDesc("kaasd_budget_usage",
		"What all tenants hold of a resource, in bytes or as a count.", "resource")
	budgetLimitDesc = metric.NewDesc("kaasd_budget_limit",
		"The broker's capacity for a resource that the tenants share.", "resource")
)

// Collector exports a Ledger. Unowned state always has series. Users compete for theirs, and so
// do pools: first those with a recent rejection or abandoned request, then those with the largest
// part of any resource or of their limit.
type Collector struct {
	ledger *Ledger

	mu           sync.Mutex
	users, pools seriesBudget
	tenants      map[*account]*tenantSeries
	poolsShown   map[string]bool // at the last scrape; nil if pools have no limit
	shown        []AdminBudget
}

// seriesBudget is the series of all users or of all pools.
type seriesBudget struct {
	max   int      // negative for no limit
	other Counters // of the series labeled kafka.OtherLabel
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

// tenantSeries is what a Collector remembers about a tenant between scrapes.
type tenantSeries struct {
	counter    series.Counter[Counters]
	since      time.Time // when it first had series
	rejectedAt time.Time
	status     Status  // of the current scrape
	part       float64 // the tenant's largest fraction of any resource or limit, or of time spent waiting
	hasSeries  bool
}

var _ metric.Source = (*Collector)(nil)

// NewCollector returns a Collector that gives series to maxUsers users (metrics.max.entities) and
// to maxPools pools (metrics.max.pools), or to all pools if that is negative.
func NewCollector(l *Ledger, maxUsers, maxPools int) *Collector {
	return &Collector{ledger: l, users: seriesBudget{max: maxUsers}, pools: seriesBudget{max: maxPools}}
}

// HasSeries reports whether a pool had its own series in the last scrape.
func (c *Collector) HasSeries(pool string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pools.max < 0 || c.poolsShown[pool]
}

// Descs implements metric.Source.
func (*Collector) Descs() []*metric.Desc {
	return []*metric.Desc{
		usageDesc, limitDesc, fairLimitDesc, rejectionsDesc, bytesDesc, requestSecondsDesc, waitSecondsDesc,
		abandonedDesc, budgetUsageDesc, budgetLimitDesc,
	}
}

// Gather implements metric.Source.
func (c *Collector) Gather(out *metric.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	emitBudget := func(resource string, used, size int64) {
		out.Gauge(budgetUsageDesc, float64(used), resource)
		out.Gauge(budgetLimitDesc, float64(size), resource)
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

	rows := c.rows(totals, time.Now())
	byLabels := func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }
	for _, labels := range slices.SortedFunc(maps.Keys(rows), byLabels) {
		rows[labels].collect(out, labels[0], labels[1])
	}
}

// row is what one pair of labels exports.
type row struct {
	Status
	since time.Time // when the labels were first exported
}

// rows returns what to export, by the labels pool and user, which two long names can share.
func (c *Collector) rows(totals Amounts, now time.Time) map[[2]string]*row {
	rows := map[[2]string]*row{}
	tenants := map[*account]*tenantSeries{}
	var users, pools []*tenantSeries
	for _, a := range c.ledger.liveAccounts() {
		s := c.ledger.status(a)
		isPool := s.Name.Pool != ""
		if s.Name.IsZero() || isPool && c.pools.max < 0 {
			a.shownSince = cmp.Or(a.shownSince, now)
			addRow(rows, s, a.shownSince)
			continue
		}
		t := c.tenants[a]
		if t == nil {
			t = new(tenantSeries)
		}
		tenants[a] = t
		t.observe(s, totals, now)
		if isPool {
			pools = append(pools, t)
		} else {
			users = append(users, t)
		}
	}
	c.tenants = tenants
	c.users.assign(rows, users, [2]string{"", kafka.OtherLabel}, now)
	if c.pools.max >= 0 {
		c.pools.assign(rows, pools, [2]string{kafka.OtherLabel, ""}, now)
		c.poolsShown = map[string]bool{}
		for _, t := range pools {
			c.poolsShown[t.status.Name.Pool] = t.hasSeries
		}
	}
	return rows
}

// assign adds a row for each tenant that gets series, and one with otherLabels for the rest.
func (b *seriesBudget) assign(rows map[[2]string]*row, tenants []*tenantSeries, otherLabels [2]string, now time.Time) {
	other := Status{}
	fold := func(t *tenantSeries) {
		t.hasSeries = false
		t.counter.Update(t.status.Counters, false, &b.other)
		other.Used = sum(other.Used, t.status.Used)
	}
	byRank := func(a, b *tenantSeries) int {
		return cmp.Or(cmp.Compare(b.rank(now), a.rank(now)), a.status.Name.Compare(b.status.Name))
	}
	for _, t := range series.Assign(b.max, slices.Values(tenants), byRank, fold) {
		t.hasSeries = true
		t.counter.Update(t.status.Counters, true, &b.other)
		t.status.Counters = t.counter.Own
		t.since = cmp.Or(t.since, now)
		addRow(rows, t.status, t.since)
	}
	other.Counters = b.other
	if other != (Status{}) {
		rows[otherLabels] = &row{Status: other}
	}
}

func (t *tenantSeries) observe(s Status, totals Amounts, now time.Time) {
	if s.Counters.Rejections != t.counter.Reported.Rejections || s.Counters.Abandoned != t.counter.Reported.Abandoned {
		t.rejectedAt = now
	}
	t.status = s
	t.part = s.Waiting.Share
	for r, used := range s.Used {
		t.part = max(t.part, float64(used)/float64(max(totals[r], used, 1)))
		if limit := s.Limits[r]; limit > 0 {
			t.part = max(t.part, min(float64(s.Total[r])/float64(limit), 1))
		}
	}
}

// rank is highest for the tenant that most needs a series. One that has a series counts
// double, so that tenants of a similar size do not take turns.
func (t *tenantSeries) rank(now time.Time) float64 {
	rank := t.part
	if t.hasSeries {
		rank *= 2
	}
	if now.Sub(t.rejectedAt) < series.Hold {
		rank += 2
	}
	return rank
}

func addRow(rows map[[2]string]*row, s Status, since time.Time) {
	pool, user := s.Name.Labels()
	labels := [2]string{pool, user}
	if same := rows[labels]; same != nil {
		s.Used = sum(s.Used, same.Used)
		s.Limits = sum(s.Limits, same.Limits)
		s.Counters = s.Counters.Plus(same.Counters)
		if same.since.Before(since) {
			since = same.since
		}
	}
	rows[labels] = &row{s, since}
}

func sum(a, b Amounts) Amounts {
	for r, n := range b {
		a[r] += n
	}
	return a
}

// collect omits the resources that the tenant does not use, unless they have a limit.
func (s *row) collect(out *metric.Table, pool, user string) {
	for r := range NumResources {
		used, allowed, rejections := s.Used[r], s.Limits[r], s.Counters.Rejections[r]
		if used == 0 && allowed == 0 && rejections == 0 {
			continue
		}
		out.Gauge(usageDesc, float64(used), pool, user, r.String())
		out.CounterSince(s.since, rejectionsDesc, float64(rejections), pool, user, r.String())
		if allowed > 0 {
			out.Gauge(limitDesc, float64(allowed), pool, user, r.String())
		}
		if fair := s.NearFairLimit(r); fair > 0 {
			out.Gauge(fairLimitDesc, float64(fair), pool, user, r.String())
		}
	}
	for cause := range turns.NumCauses {
		always := cause == turns.ForCPU && user != UnownedLabel
		if waited := s.Counters.Waited[cause]; waited > 0 || always {
			out.CounterSince(s.since, waitSecondsDesc, waited.Seconds(), pool, user, cause.String())
		}
	}
	for cause := range numWaitCauses {
		if n := s.Counters.Abandoned[cause]; n > 0 {
			out.CounterSince(s.since, abandonedDesc, float64(n), pool, user, cause.String())
		}
	}
	if user != UnownedLabel {
		out.CounterSince(s.since, bytesDesc, float64(s.Counters.ProducedBytes), pool, user, "produce")
		out.CounterSince(s.since, bytesDesc, float64(s.Counters.FetchedBytes), pool, user, "fetch")
		out.CounterSince(s.since, requestSecondsDesc, s.Counters.RequestTime.Seconds(), pool, user)
	}
}
