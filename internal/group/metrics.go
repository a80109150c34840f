package group

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

var (
	lagDesc = prometheus.NewDesc("kaasd_group_lag",
		"Records that a group has yet to consume, summed over the partitions of a topic.", []string{"group", "topic"}, nil)
	deletedDesc = prometheus.NewDesc("kaasd_group_deleted_unread_records",
		"Records after a group's offset that were deleted, and that its lag omits.", []string{"group", "topic"}, nil)
	membersDesc = prometheus.NewDesc("kaasd_group_members",
		"Number of members of a group.", []string{"group"}, nil)
	stateDesc = prometheus.NewDesc("kaasd_group_state",
		"1 for the current state of a group. For the group _other, the number of groups in the state.", []string{"group", "state"}, nil)
	rebalancesDesc = prometheus.NewDesc("kaasd_group_rebalances_total",
		"Rebalances of a group since the broker started.", []string{"group"}, nil)
	failedDesc = prometheus.NewDesc("kaasd_group_failed_records_total",
		"Records of a share group that were rejected or reached the delivery limit.", []string{"group", "outcome"}, nil)
	shareSessionsDesc = prometheus.NewDesc("kaasd_group_share_sessions",
		"Open share sessions.", nil, nil)
	memoryDesc = prometheus.NewDesc("kaasd_group_memory_bytes",
		"Memory used by consumer group state.", []string{"kind"}, nil)
	memoryLimitDesc = prometheus.NewDesc("kaasd_group_memory_limit_bytes",
		"Memory budget for consumer group state. Requests that would exceed it are rejected.", []string{"kind"}, nil)
)

// PartitionOffsets returns the offsets of a partition's log, if it exists.
type PartitionOffsets = func(id kafka.TopicID, partition int32) (storage.Offsets, bool)

// Metrics collects the kaasd_group_* metrics of all open coordinators that have
// it in their Options.
type Metrics struct {
	tenants   *tenant.Ledger
	maxSeries int
	offsetsOf PartitionOffsets

	mu           sync.Mutex
	coordinators []*Coordinator
	slots        map[string]peakLag // the groups that had a series at the last scrape
}

var _ prometheus.Collector = (*Metrics)(nil)

// NewMetrics returns an unregistered collector. At most maxSeries groups, and as
// many pairs of group and topic, get their own series. The rest are summed under
// kafka.OtherLabel.
func NewMetrics(tenants *tenant.Ledger, maxSeries int, offsetsOf PartitionOffsets) *Metrics {
	return &Metrics{tenants: tenants, maxSeries: maxSeries, offsetsOf: offsetsOf}
}

func (m *Metrics) add(c *Coordinator) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.coordinators = append(m.coordinators, c)
}

func (m *Metrics) remove(c *Coordinator) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.coordinators = slices.DeleteFunc(m.coordinators, func(other *Coordinator) bool { return other == c })
}

// Describe implements prometheus.Collector.
func (*Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		lagDesc, deletedDesc, membersDesc, stateDesc, rebalancesDesc, failedDesc, shareSessionsDesc, memoryDesc, memoryLimitDesc,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for kind, r := range map[string]tenant.Resource{"members": tenant.GroupMembers, "offsets": tenant.Offsets} {
		out <- gauge(memoryDesc, m.tenants.Total(r), kind)
		out <- gauge(memoryLimitDesc, m.tenants.BudgetSize(r), kind)
	}
	out <- gauge(shareSessionsDesc, m.tenants.Total(tenant.ShareSessions))
	samples := m.assignSlots(m.sampleAll(), time.Now())
	// Sum by label: truncation can also give several groups the same one.
	members, rebalances, states := map[string]int64{}, map[string]int64{}, map[[2]string]int64{}
	for _, s := range samples {
		members[s.label] += int64(s.Members)
		rebalances[s.label] += s.Rebalances
		states[[2]string{s.label, s.State}]++
	}
	for label, n := range members {
		out <- gauge(membersDesc, n, label)
		out <- prometheus.MustNewConstMetric(rebalancesDesc, prometheus.CounterValue, float64(rebalances[label]), label)
	}
	for labels, n := range states {
		out <- gauge(stateDesc, n, labels[:]...)
	}
	for labels, n := range failedSeries(samples) {
		out <- prometheus.MustNewConstMetric(failedDesc, prometheus.CounterValue, float64(n), labels[:]...)
	}
	for labels, sum := range m.lagSeries(samples) {
		out <- gauge(lagDesc, sum.Lag, labels[:]...)
		if !sum.Partial { // the return of a partition would look like a new loss
			out <- gauge(deletedDesc, sum.Deleted, labels[:]...)
		}
	}
}

func gauge(desc *prometheus.Desc, value int64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
}

// failedSeries returns the failed records of share groups by group and outcome label.
func failedSeries(samples []sample) map[[2]string]int64 {
	series := map[[2]string]int64{}
	for _, s := range samples {
		if s.Type != share.Type {
			continue
		}
		for outcome, n := range s.Failed {
			series[[2]string{s.label, share.Outcome(outcome).String()}] += n
		}
	}
	return series
}

// lagSeries returns the lag by group and topic label. Pairs with lag get their
// own series first, in the order of samples.
func (m *Metrics) lagSeries(samples []sample) map[[2]string]TopicLag {
	series := map[[2]string]TopicLag{}
	free := m.maxSeries
	for _, lagging := range []bool{true, false} {
		for _, s := range samples {
			for _, t := range s.Topics {
				if (t.unread() > 0) != lagging {
					continue
				}
				labels := [2]string{kafka.OtherLabel, kafka.OtherLabel}
				if free > 0 && s.label != kafka.OtherLabel {
					// Topic names are bounded ASCII, and the group label already
					// keeps a topic named _other apart from the overflow series.
					labels = [2]string{s.label, t.Topic}
					free--
				}
				sum := series[labels]
				sum.Lag += t.Lag
				sum.Deleted += t.Deleted
				sum.Partial = sum.Partial || t.Partial
				series[labels] = sum
			}
		}
	}
	return series
}

func (m *Metrics) sampleAll() (samples []sample) {
	m.mu.Lock()
	coordinators := slices.Clone(m.coordinators)
	m.mu.Unlock()
	for _, s := range statuses(coordinators, m.offsetsOf) {
		samples = append(samples, sample{Status: s, label: kafka.Label(s.Name)})
	}
	return samples
}
