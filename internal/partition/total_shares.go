package partition

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/fairshare"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// This file measures and divides the totals: steps 1 to 3 in the package comment.

// measuredTotal is a total retention during one round.
type measuredTotal struct {
	stored.TopicTotal
	topics  []measuredTopic                // those that it covers, sorted by name
	holds   func() bool                    // holdsIn for the current metadata
	validIn atomic.Pointer[metadata.Image] // spares holdsIn its work while the metadata is unchanged
}

type measuredTopic struct {
	*metadata.Topic
	retention *topicRetention
	logs      []measuredLog // by partition
}

type measuredLog struct {
	log   storage.Log // nil on another broker
	bytes int64
}

// cut is a log that was measured above its share.
type cut struct {
	total *measuredTotal
	topic *measuredTopic
	log   storage.Log
	share int64
}

// measureTotals returns all totals with the sizes that count toward them.
func (m *Manager) measureTotals() (totals []*measuredTotal) {
	start := time.Now()
	image := m.meta.Image()
	measure := func(tenant string) {
		if total, topics := image.TotalRetention(tenant); total.Bytes > 0 {
			measured := &measuredTotal{TopicTotal: total, topics: m.measureTopics(topics)}
			measured.validIn.Store(image)
			measured.holds = func() bool { return measured.holdsIn(m.meta.Image()) }
			totals = append(totals, measured)
		}
	}
	measure("")
	for _, t := range image.Tenants().All() {
		measure(t.Name)
	}
	if ledger := m.holdings.ledger; len(totals) > 0 && ledger.IsClustered() {
		addReported(totals, ledger.ExchangeSizes(ownSizes(totals), start))
	}
	return totals
}

func (m *Manager) measureTopics(topics []*metadata.Topic) []measuredTopic {
	covered := make([]measuredTopic, 0, len(topics))
	for _, t := range topics {
		holdings, known := m.holdings.of(t.ID)
		if !known || t.Settings.ExemptBy != "" {
			continue
		}
		logs := make([]measuredLog, t.Partitions)
		for index := range t.Partitions {
			if log, ok := m.store.Lookup(topicPartition(t, index), t.ID); ok {
				logs[index] = measuredLog{log, log.Size()}
			}
		}
		covered = append(covered, measuredTopic{t, holdings.retention, logs})
	}
	return covered
}

func ownSizes(totals []*measuredTotal) (sizes []tenant.TopicSizes) {
	for _, total := range totals {
		sizes = slices.Grow(sizes, len(total.topics))
		for _, t := range total.topics {
			var partitions []tenant.PartitionSize
			for index, l := range t.logs {
				if l.bytes > 0 {
					partitions = append(partitions, tenant.PartitionSize{Index: int32(index), Bytes: l.bytes})
				}
			}
			if len(partitions) > 0 {
				sizes = append(sizes, tenant.TopicSizes{ID: t.ID[:], Partitions: partitions})
			}
		}
	}
	return sizes
}

// addReported gives each covered partition on another broker the smallest size that is reported for it.
func addReported(totals []*measuredTotal, reports [][]tenant.TopicSizes) {
	topics := 0
	for _, total := range totals {
		topics += len(total.topics)
	}
	covered := make(map[kafka.TopicID][]measuredLog, topics)
	for _, total := range totals {
		for _, t := range total.topics {
			covered[t.ID] = t.logs
		}
	}
	for _, report := range reports {
		for _, t := range report {
			var id kafka.TopicID
			copy(id[:], t.ID)
			logs := covered[id]
			for _, p := range t.Partitions {
				if int(p.Index) >= len(logs) || logs[p.Index].log != nil {
					continue
				}
				if l := &logs[p.Index]; l.bytes == 0 || p.Bytes < l.bytes {
					l.bytes = p.Bytes
				}
			}
		}
	}
}

func (t *measuredTopic) size() (bytes int64) {
	for _, l := range t.logs {
		bytes += l.bytes
	}
	return bytes
}

func (total *measuredTotal) used() (bytes int64) {
	for i := range total.topics {
		bytes += total.topics[i].size()
	}
	return bytes
}

// appendCuts divides the total, and appends this broker's logs that are above their shares.
func (total *measuredTotal) appendCuts(cuts []cut) []cut {
	logs := 0
	claims := make([]fairshare.Claim, len(total.topics))
	for i := range total.topics {
		claims[i] = fairshare.Claim{Weight: 1, Demand: float64(total.topics[i].size())}
		logs += len(total.topics[i].logs)
	}
	cuts = slices.Grow(cuts, logs)
	var ofLogs []fairshare.Claim
	for i, ofTopic := range fairshare.Allocate(float64(total.Bytes), claims) {
		if claims[i].Demand <= ofTopic.Ceiling {
			continue
		}
		t := &total.topics[i]
		ofLogs = ofLogs[:0]
		for _, l := range t.logs {
			ofLogs = append(ofLogs, fairshare.Claim{Weight: 1, Demand: float64(l.bytes)})
		}
		for index, ofLog := range fairshare.Allocate(ofTopic.Ceiling, ofLogs) {
			share := max(int64(math.Ceil(ofLog.Ceiling)), 1)
			if l := t.logs[index]; l.log != nil && l.bytes > share {
				cuts = append(cuts, cut{total, t, l.log, share})
			}
		}
	}
	return cuts
}

// holdsIn reports whether the shares are still right under later metadata. A topic that has left the
// total raises the shares of all others. Changes of other tenants do not matter, or one busy tenant
// could stop the retention of another.
func (total *measuredTotal) holdsIn(image *metadata.Image) bool {
	if total.validIn.Load() == image {
		return true
	}
	for _, measured := range total.topics {
		t, exists := image.TopicByID(measured.ID)
		if !exists || image.TotalOf(t) != total.TopicTotal {
			return false
		}
	}
	total.validIn.Store(image)
	return true
}
