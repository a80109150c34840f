package policy

import (
	"fmt"

	"kaasd/internal/input/textfile"
	"kaasd/internal/metric"
)

// Memory is what a policy file may cost. It may take half of Limit, both while it is parsed and
// afterwards. At 70%, concurrent scrapes and listings got a container killed.
type Memory struct {
	Limit    int64 // memory.limit in bytes; 0 is unlimited
	MaxPools int   // metrics.max.pools; negative if all pools have series
}

// The live heap in bytes, measured with 10,000 of each.
const (
	poolBytes    = 4600 // in the enforcer and the ledger
	topicBytes   = 1300
	quotaBytes   = 1500
	patternBytes = 300
)

// The series of a pool or a topic rule; see report.PolicyCollector and tenant.Collector.
const (
	poolSeries   = 7
	rateSeries   = 6 // of a limit on produce, fetch or request
	amountSeries = 3 // of a max_ limit
	shareSeries  = 4 // with a broker total
)

// parsing estimates the memory that Parse takes.
func parsing(data []byte) int64 {
	return int64(textfile.CountYAMLValues(data)) * textfile.YAMLValueBytes
}

// serving estimates the memory of a broker for an active policy, during a scrape.
func (m Memory) serving(p *Policy) int64 {
	bytes := len(p.Pools)*poolBytes + len(p.Topics)*topicBytes + p.CountQuotas()*quotaBytes
	series := 0
	for _, pool := range p.Pools {
		bytes += (len(pool.Users) + len(pool.ClientIDs) + len(pool.Topics)) * patternBytes
		series += poolSeries + rateSeries*positives(pool.Produce, pool.Fetch, pool.Request) + amountSeries*positives(pool.Max[:]...)
		if positives(p.Broker.Produce, p.Broker.Fetch) > 0 {
			series += shareSeries
		}
	}
	if m.MaxPools >= 0 && m.MaxPools < len(p.Pools) {
		// The others keep their counters, which takes about a fifth as much.
		series = series/5 + series/len(p.Pools)*m.MaxPools*4/5
	}
	for _, t := range p.Topics {
		series += rateSeries * positives(t.Produce, t.Fetch)
	}
	return int64(bytes) + int64(series)*metric.SeriesBytes
}

func positives[T int64 | float64](values ...T) (n int) {
	for _, v := range values {
		if v > 0 {
			n++
		}
	}
	return n
}

// check returns an error if needed exceeds half of the limit.
func (m Memory) check(what string, needed int64) error {
	if m.Limit == 0 || needed <= m.Limit/2 {
		return nil
	}
	return fmt.Errorf("%s needs about %d MiB, more than half of the memory.limit of %d MiB (shorten the file, or raise memory.limit and restart)",
		what, needed>>20, m.Limit>>20)
}
