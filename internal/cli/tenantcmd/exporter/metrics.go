package exporter

import (
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/tenant/stored"
)

// The prefix is not kaasd_tenant, because the operator's rules and dashboard would add these
// series to the broker's own. Brokers are not summed: a missing one would look like less use, and
// its restart like a reset of the whole counter.
var (
	upDesc      = tenantDesc("up", "1 if every live broker reported the tenant's status.")
	lagUpDesc   = tenantDesc("lag_up", "1 if the lag of every group was read.")
	lagDesc     = tenantDesc("group_lag", "Records that a group has yet to consume from a topic.", "group", "topic")
	deletedDesc = tenantDesc("group_deleted_unread_records",
		"Records after a group's offset that were deleted, and that its lag omits.", "group", "topic")

	brokerUpDesc = brokerDesc("broker_up", "1 if the broker reported the tenant's status.")
	observeDesc  = brokerDesc("observe_mode", "1 if the tenant's limits are only observed.")

	rateDesc         = brokerDesc("bytes_per_second", "Byte rate of all of the tenant's clients.", "quota")
	rateLimitDesc    = brokerDesc("limit_bytes_per_second", "The tenant's limit on a byte rate.", "quota", "per_broker")
	shareDesc        = brokerDesc("fair_share_bytes_per_second", "The tenant's share of the broker total.", "quota")
	requestDesc      = brokerDesc("request_ratio", "Request time as a part of one thread, if it is limited.")
	requestLimitDesc = brokerDesc("request_limit_ratio", "The tenant's limit on request time.")
	throttledDesc    = brokerDesc("throttled_ratio", "Part of the time in which the tenant's limit throttled a client.", "quota")

	usageDesc      = brokerDesc("usage", "What the tenant holds, in bytes or as a count.", "resource")
	limitDesc      = brokerDesc("limit", "The tenant's limit on what it holds.", "resource", "per_broker")
	fairLimitDesc  = brokerDesc("fair_limit", "The tenant's fair limit, once it holds half of that and has no lower limit.", "resource")
	rejectionsDesc = brokerDesc("rejections_total", "Requests that exceeded a limit, also in observe mode.", "resource")
	rejectingDesc  = brokerDesc("rejecting", "1 if a request was rejected within the last minute.", "resource")

	failedDesc = brokerDesc("group_failed_records_total",
		"Records of a share group that were rejected or reached the delivery limit.", "group", "outcome")

	omittedDesc        = brokerDesc("omitted_applications", "Applications that did not fit into the broker's report.")
	appRateDesc        = applicationDesc("bytes_per_second", "Byte rate of an application.", "quota")
	appConnectionsDesc = applicationDesc("connections", "Open connections of an application.")
	appThrottledDesc   = applicationDesc("throttled_ratio", "Part of the time in which its most throttled client waited.")
	appThrottledByDesc = applicationDesc("throttled_by", "Always 1. The limit that throttled it longest.", "quota", "scope")
	appWaitingDesc     = applicationDesc("waiting_ratio", "Part of the time in which a client waited for a turn.", "resource")
	appRejectedDesc    = applicationDesc("rejected", "Always 1. Why it was rejected within the last minute.", "reason")
)

func tenantDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("kaasd_team_"+name, help, append([]string{"tenant"}, labels...), nil)
}

func brokerDesc(name, help string, labels ...string) *prometheus.Desc {
	return tenantDesc(name, help, append([]string{"broker"}, labels...)...)
}

func applicationDesc(name, help string, labels ...string) *prometheus.Desc {
	return brokerDesc("application_"+name, help, append([]string{"user", "application"}, labels...)...)
}

// collector exports the latest results. It is unchecked, so it describes nothing.
type collector struct{ *Exporter }

var _ prometheus.Collector = collector{}

func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	status := c.status.Load()
	s := samples{out: out}.with(status.tenant)
	s.flag(upDesc, status.complete)
	for _, b := range status.brokers {
		broker := s.with(strconv.Itoa(int(b.Broker)))
		broker.flag(brokerUpDesc, b.Err == nil)
		if b.Err == nil {
			broker.addStatus(b.Status)
		}
	}
	if lag := c.lag.Load(); lag != nil {
		s.flag(lagUpDesc, lag.complete)
		for key, sum := range lag.sums {
			s.with(key.Group, key.Topic).gauge(lagDesc, float64(sum))
		}
		for key, sum := range lag.deleted {
			s.with(key.Group, key.Topic).gauge(deletedDesc, float64(sum))
		}
	}
}

// samples sends samples that have the same label values.
type samples struct {
	out    chan<- prometheus.Metric
	labels []string
}

func (s samples) with(labels ...string) samples {
	s.labels = slices.Clone(s.labels)
	for _, label := range labels {
		s.labels = append(s.labels, strings.ToValidUTF8(label, "\ufffd"))
	}
	return s
}

func (s samples) gauge(d *prometheus.Desc, value float64) {
	s.out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, s.labels...)
}

func (s samples) flag(d *prometheus.Desc, set bool) {
	value := 0.0
	if set {
		value = 1
	}
	s.gauge(d, value)
}

// limit sends nothing for 0, which means no limit.
func (s samples) limit(d *prometheus.Desc, value float64) {
	if value > 0 {
		s.gauge(d, value)
	}
}

func (s samples) addStatus(status stored.Status) {
	s.flag(observeDesc, status.Mode == "observe")
	s.gauge(omittedDesc, float64(status.OmittedApplications))
	for _, r := range status.Rates {
		s.addRate(r)
	}
	for _, r := range status.Resources {
		s.with(r.Resource).addResource(r)
	}
	for _, a := range status.Applications {
		s.with(a.User, a.Application).addApplication(a)
	}
	s.addShareGroups(status.ShareGroups)
}

func (s samples) addShareGroups(groups []stored.ShareGroupStatus) {
	failed := map[[2]string]int64{} // shortened names can be equal
	for _, g := range groups {
		failed[[2]string{g.Group, "written"}] += g.Written
		failed[[2]string{g.Group, "no_target"}] += g.NoTarget
		failed[[2]string{g.Group, "dropped"}] += g.Dropped
	}
	for labels, n := range failed {
		s.out <- prometheus.MustNewConstMetric(failedDesc, prometheus.CounterValue, float64(n), s.with(labels[:]...).labels...)
	}
}

func (s samples) addRate(r stored.RateStatus) {
	quota := s.with(r.Quota)
	quota.gauge(throttledDesc, r.ThrottledShare)
	if r.Quota == "request" {
		s.gauge(requestDesc, r.Rate/100)
		s.limit(requestLimitDesc, r.Limit/100)
		return
	}
	quota.gauge(rateDesc, r.Rate)
	quota.limit(shareDesc, r.Share)
	quota.with(strconv.FormatBool(r.PerBroker)).limit(rateLimitDesc, r.Limit)
}

func (s samples) addResource(r stored.ResourceStatus) {
	s.gauge(usageDesc, float64(r.Used))
	s.with(strconv.FormatBool(r.PerBroker)).limit(limitDesc, float64(r.Limit))
	s.limit(fairLimitDesc, float64(r.FairLimit))
	s.flag(rejectingDesc, r.Rejecting)
	s.out <- prometheus.MustNewConstMetric(rejectionsDesc, prometheus.CounterValue, float64(r.Rejections), s.labels...)
}

func (s samples) addApplication(a stored.ApplicationStatus) {
	s.with("produce").gauge(appRateDesc, a.ProduceRate)
	s.with("fetch").gauge(appRateDesc, a.FetchRate)
	s.gauge(appConnectionsDesc, float64(a.Connections))
	s.gauge(appThrottledDesc, a.ThrottledShare)
	if by := a.ThrottledBy; by != nil {
		s.with(by.Quota, by.Scope).gauge(appThrottledByDesc, 1)
	}
	if w := a.Waiting; w.Share > 0 {
		s.with(w.For).gauge(appWaitingDesc, w.Share)
	}
	if a.RejectedFor != "" {
		s.with(a.RejectedFor).gauge(appRejectedDesc, 1)
	}
}
