package tenant

import "time"

// MaxSizesAge is how long a measured size counts toward a total retention. An older one may include
// records that are gone, for which other partitions would then lose theirs.
const MaxSizesAge = 10 * time.Second

// TopicSizes lists the partitions of a topic that have records on one broker.
type TopicSizes struct {
	ID         []byte // of a kafka.TopicID; gob would encode an array byte by byte
	Partitions []PartitionSize
}

// PartitionSize is the size of one log.
type PartitionSize struct {
	Index int32
	Bytes int64
}

// IsClustered reports whether other brokers report to l, which may be nil.
func (l *Ledger) IsClustered() bool { return l != nil && l.cluster.Load() != nil }

// ExchangeSizes puts the sizes that count toward a total retention into this broker's reports, and
// returns the recent ones of each other broker. A partition that moves can be in several of them.
// Reports are collected for MaxSizesAge after each call. l must be clustered.
func (l *Ledger) ExchangeSizes(own []TopicSizes, measured time.Time) (others [][]TopicSizes) {
	c := l.cluster.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes = own
	c.measured = measured
	for _, report := range c.reports {
		if time.Since(report.asked)+report.SizesAge <= MaxSizesAge {
			others = append(others, report.Sizes)
		}
	}
	return others
}

// recentSizes returns what ExchangeSizes was last given, unless that is too old.
func (c *Cluster) recentSizes() (sizes []TopicSizes, age time.Duration, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	age = time.Since(c.measured)
	if age > MaxSizesAge {
		return nil, 0, false
	}
	return c.sizes, age, true
}
