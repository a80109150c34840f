package report

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
)

// The policy bounds the values of the name label, and metrics.max.pools those of pools.
var (
	sharedLabels = []string{"scope", "name", "direction"}
	shareLabels  = []string{"name", "direction"}
	poolLabels   = []string{"name"}

	sharedLimitDesc = metric.NewDesc("kaasd_quota_shared_limit_bytes_per_second",
		"Limit of a pool, a topic rule or the broker total.", sharedLabels...)
	sharedEnforcedDesc = metric.NewDesc("kaasd_quota_shared_enforced",
		"1 if the shared limit is enforced, 0 if it is observed.", sharedLabels...)
	sharedBytesDesc = metric.NewDesc("kaasd_quota_shared_bytes_total",
		"Bytes charged to a pool, a topic rule or the broker total.", sharedLabels...)
	sharedSecondsDesc = metric.NewDesc("kaasd_quota_shared_throttled_seconds_total",
		"Time during which the shared limit muted at least one connection.", sharedLabels...)
	sharedRequestsDesc = metric.NewDesc("kaasd_quota_shared_throttled_requests_total",
		"Requests throttled by the shared limit.", sharedLabels...)
	excessDesc = metric.NewDesc("kaasd_quota_observed_excess_bytes_total",
		"Bytes above a quota or a shared limit in observe mode.", sharedLabels...)

	shareDesc = metric.NewDesc("kaasd_quota_pool_share_bytes_per_second",
		"Part of the broker total that the pool may currently use.", shareLabels...)
	shareSecondsDesc = metric.NewDesc("kaasd_quota_pool_share_throttled_seconds_total",
		"Time during which the pool's share of the broker total muted at least one connection.", shareLabels...)
	poolConnectionsDesc = metric.NewDesc("kaasd_quota_pool_connections", "Open connections of the pool.", poolLabels...)
	poolMaxDesc         = metric.NewDesc("kaasd_quota_pool_max_connections", "Connection limit of the pool.", poolLabels...)
	poolRejectedDesc    = metric.NewDesc("kaasd_quota_pool_connections_rejected_total",
		"Connections closed because the pool had reached max_connections.", poolLabels...)

	requestLimitDesc = metric.NewDesc("kaasd_quota_pool_request_limit_ratio",
		"Request time that the pool may use, where 1 is one thread.", poolLabels...)
	requestSecondsDesc = metric.NewDesc("kaasd_quota_pool_request_seconds_total",
		"Request time charged to the pool's request limit.", poolLabels...)
	requestExcessDesc = metric.NewDesc("kaasd_quota_pool_request_observed_excess_seconds_total",
		"Request time above the pool's limit in observe mode.", poolLabels...)
)

// PolicyCollector exports the shared limits, and the excess of observed quotas.
type PolicyCollector struct {
	status func(now time.Time) PolicyStatus
	excess func(now time.Time) []Excess // of observed quotas
	pools  *poolSeries                  // nil if every pool has its own series
}

// NewPolicyCollector returns a collector that gives series to maxPools pools (metrics.max.pools),
// or to all if that is negative.
func NewPolicyCollector(status func(now time.Time) PolicyStatus, excess func(now time.Time) []Excess, maxPools int) PolicyCollector {
	c := PolicyCollector{status: status, excess: excess}
	if maxPools >= 0 {
		c.pools = &poolSeries{max: maxPools}
	}
	return c
}

// Descs implements metric.Source.
func (PolicyCollector) Descs() []*metric.Desc {
	return []*metric.Desc{sharedLimitDesc, sharedEnforcedDesc, sharedBytesDesc, sharedSecondsDesc, sharedRequestsDesc,
		excessDesc, shareDesc, shareSecondsDesc, poolConnectionsDesc, poolMaxDesc, poolRejectedDesc,
		requestLimitDesc, requestSecondsDesc, requestExcessDesc}
}

// Gather implements metric.Source.
func (c PolicyCollector) Gather(out *metric.Table) {
	now := time.Now()
	for _, x := range c.excess(now) {
		out.CounterSince(x.Since, excessDesc, float64(x.Bytes), ScopeQuota, x.Name, x.Kind.String())
	}
	s := c.status(now)
	if s.Broker != nil {
		s.Broker.collect(&row{out: out, scope: ScopeBroker})
	}
	for _, t := range s.Topics {
		t.collect(&row{out: out, scope: ScopeTopic, name: kafka.Label(t.Name)})
	}
	if c.pools != nil {
		c.pools.gather(out, s.Pools, now)
		return
	}
	for i := range s.Pools {
		p := &s.Pools[i]
		p.collect(&row{out: out, scope: ScopePool, name: kafka.Label(p.Name)})
	}
}

// row writes the series of the broker total, a topic rule or a pool.
type row struct {
	out         *metric.Table
	scope, name string
	history     *poolHistory // set if pools compete for series
}

// seriesKey identifies one series of a row. direction is empty if the metric lacks that label.
type seriesKey struct {
	desc      *metric.Desc
	direction string
}

// labels returns the values of sharedLabels, shareLabels or poolLabels, as the metric needs.
func (r *row) labels(k seriesKey, all *[3]string) []string {
	*all = [...]string{r.scope, r.name, k.direction}
	if n := k.desc.Labels(); n < len(all) {
		return all[1 : 1+n]
	}
	return all[:]
}

func (r *row) gauge(d *metric.Desc, direction string, value float64) {
	if r.history == nil || r.history.hasSeries {
		r.out.Gauge(d, value, r.labels(seriesKey{d, direction}, new([3]string))...)
	}
}

func (r *row) counter(d *metric.Desc, direction string, value float64) {
	k := seriesKey{d, direction}
	if r.history != nil {
		value = r.history.update(k, value)
	}
	if r.history == nil || r.history.hasSeries {
		r.out.Counter(d, value, r.labels(k, new([3]string))...)
	}
}

func (p *PoolStatus) collect(r *row) {
	p.BudgetStatus.collect(r)
	if request := p.Request; request != nil {
		direction := model.Request.String()
		r.gauge(sharedEnforcedDesc, direction, p.enforced())
		r.counter(sharedSecondsDesc, direction, request.ThrottledSeconds)
		r.counter(sharedRequestsDesc, direction, float64(request.ThrottledRequests))
		r.gauge(requestLimitDesc, "", request.Limit/100)
		r.counter(requestSecondsDesc, "", request.Seconds)
		r.counter(requestExcessDesc, "", request.ExcessSeconds)
	}
	r.gauge(poolConnectionsDesc, "", float64(p.Connections))
	if p.MaxConnections > 0 {
		r.gauge(poolMaxDesc, "", float64(p.MaxConnections))
		r.counter(poolRejectedDesc, "", float64(p.RejectedConnections))
	}
}

func (b *BudgetStatus) enforced() float64 {
	if b.Mode == policy.ModeEnforce {
		return 1
	}
	return 0
}

func (b *BudgetStatus) collect(r *row) {
	for k, s := range []*SharedStatus{&b.Produce, &b.Fetch} {
		direction := model.Kind(k).String()
		if s.Limit != nil || r.scope == ScopePool {
			r.counter(sharedBytesDesc, direction, float64(s.Bytes))
		}
		if s.Limit != nil {
			r.gauge(sharedLimitDesc, direction, *s.Limit)
			r.gauge(sharedEnforcedDesc, direction, b.enforced())
			r.counter(sharedSecondsDesc, direction, s.ThrottledSeconds)
			r.counter(sharedRequestsDesc, direction, float64(s.ThrottledRequests))
			r.counter(excessDesc, direction, float64(s.ExcessBytes))
		}
		if s.Share > 0 {
			r.gauge(shareDesc, direction, s.Share)
			r.counter(shareSecondsDesc, direction, s.ShareThrottledSeconds)
		}
	}
}
