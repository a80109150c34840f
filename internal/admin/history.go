package admin

import (
	"context"
	"slices"
	"sync"
	"time"

	"kaasd/internal/quota/report"
)

// The history holds at most 180 samples of six lists. With full lists that is 7 MiB, and
// usually a fifth of it.
const (
	historyInterval  = 5 * time.Second
	historyLength    = 15 * time.Minute
	historySeries    = 30      // in one list
	historyNameBytes = 3 << 10 // of all names in one list
)

// History is the response of /v1/history.
type History struct {
	AsOf    time.Time `json:"as_of"`
	Samples []Sample  `json:"samples"` // oldest first
	Brokers *Coverage `json:"brokers,omitempty"`
}

// Sample holds the byte rates and lags at one time.
type Sample struct {
	At           time.Time  `json:"at"`
	Total        Rates      `json:"total"`        // its limits are the broker total
	Applications []Rates    `json:"applications"` // the busiest
	Tenants      []Rates    `json:"tenants"`      // the busiest
	Clients      []Rates    `json:"clients"`      // the busiest
	Users        []Rates    `json:"users"`        // the busiest
	Topics       []Rates    `json:"topics"`       // the busiest
	Groups       []GroupLag `json:"groups"`       // those with the highest lag
}

// Rates are the byte rates of one series. A limit is 0 unless one bounds the whole rate.
type Rates struct {
	Pool         string  `json:"pool,omitempty"`
	User         string  `json:"user,omitempty"`
	Application  string  `json:"application,omitempty"`
	ClientID     string  `json:"client_id,omitempty"`
	Topic        string  `json:"topic,omitempty"`
	Produce      float64 `json:"produce"`
	Fetch        float64 `json:"fetch"`
	ProduceLimit float64 `json:"produce_limit,omitempty"`
	FetchLimit   float64 `json:"fetch_limit,omitempty"`
}

type history struct {
	mu      sync.Mutex
	samples []Sample
}

// recordHistory samples the usage until ctx ends.
func (s *Server) recordHistory(ctx context.Context) {
	ticker := time.NewTicker(historyInterval)
	defer ticker.Stop()
	var listings listingSampler
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			sample := s.sample(now)
			sample.Topics, sample.Groups = listings.sample(&s.deps, now)
			s.history.add(sample)
			s.deps.Health() // a single node dates a fault by the first call that finds it
			if peers := s.peers(); peers != nil {
				s.roster.departed(peers.Others(), now)
			}
		}
	}
}

func (h *history) add(sample Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.samples) == int(historyLength/historyInterval) {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, sample)
}

func (s *Server) sample(now time.Time) Sample {
	busiest := func(g report.Grouping) report.Usage {
		return s.deps.Usage(now, report.UsageFilter{Group: g, Limit: historySeries})
	}
	applications, policy := busiest(report.PerApplication), s.deps.Policy(now)
	sample := Sample{At: now.UTC(), Total: Rates{Produce: applications.Summary.ProduceRate, Fetch: applications.Summary.FetchRate}}
	if total := policy.Broker; total != nil {
		sample.Total.ProduceLimit = valueOrZero(total.Produce.Limit)
		sample.Total.FetchLimit = valueOrZero(total.Fetch.Limit)
	}
	sample.Applications = ratesOf(applications, func(c report.ClientUsage) Rates {
		return Rates{User: c.User, Application: c.Application, ProduceLimit: wholeLimit(c.Produce.Limit), FetchLimit: wholeLimit(c.Fetch.Limit)}
	})
	sample.Clients = ratesOf(busiest(report.PerClient), func(c report.ClientUsage) Rates {
		return Rates{User: c.User, ClientID: c.ClientID, ProduceLimit: wholeLimit(c.Produce.Limit), FetchLimit: wholeLimit(c.Fetch.Limit)}
	})
	sample.Users = ratesOf(busiest(report.PerUser), func(c report.ClientUsage) Rates { return Rates{User: c.User} })
	sample.Tenants = ratesOf(busiest(report.PerTenant), func(c report.ClientUsage) Rates {
		if c.Pool == "" {
			return Rates{User: c.User}
		}
		r := Rates{Pool: c.Pool}
		if i := slices.IndexFunc(policy.Pools, func(p report.PoolStatus) bool { return p.Name == c.Pool }); i >= 0 {
			r.ProduceLimit = valueOrZero(policy.Pools[i].Produce.Limit)
			r.FetchLimit = valueOrZero(policy.Pools[i].Fetch.Limit)
		}
		return r
	})
	return sample
}

func ratesOf(u report.Usage, series func(report.ClientUsage) Rates) []Rates {
	all := make([]Rates, len(u.Clients))
	for i, c := range u.Clients {
		all[i] = series(c)
		all[i].Produce = c.Produce.Rate
		all[i].Fetch = c.Fetch.Rate
	}
	return boundedList(all, Rates.nameBytes)
}

func (r Rates) nameBytes() int {
	return len(r.Pool) + len(r.User) + len(r.Application) + len(r.ClientID) + len(r.Topic)
}

// boundedList returns a copy of the first series that fit into one list of a Sample.
func boundedList[T any](series []T, nameBytes func(T) int) []T {
	kept := make([]T, 0, min(len(series), historySeries))
	bytesLeft := historyNameBytes
	for _, s := range series {
		if n := nameBytes(s); n <= bytesLeft && len(kept) < historySeries {
			kept = append(kept, s)
			bytesLeft -= n
		}
	}
	return kept
}

func valueOrZero[T any](v *T) T {
	if v == nil {
		var zero T
		return zero
	}
	return *v
}

func wholeLimit(l *report.AppliedLimit) float64 {
	if l == nil || l.PerClient {
		return 0
	}
	return l.Limit
}

func (s *Server) historyView() view[History] {
	local := func(query string, _ bool) (History, error) {
		_, err := parseQuery(query, "brokers")
		s.history.mu.Lock()
		defer s.history.mu.Unlock()
		return History{AsOf: time.Now().UTC(), Samples: append([]Sample{}, s.history.samples...)}, err
	}
	return view[History]{local, mergeHistories}
}

// mergeHistories aligns the samples by their age, so the brokers' clocks need not agree.
func mergeHistories(parts []History, _ string, c *Coverage) History {
	longest := slices.MaxFunc(parts, func(a, b History) int { return len(a.Samples) - len(b.Samples) })
	merged := History{AsOf: parts[0].AsOf, Samples: []Sample{}, Brokers: c}
	names := func(r Rates) [5]string { return [5]string{r.Pool, r.User, r.Application, r.ClientID, r.Topic} }
	sum := func(lists [][]Rates) []Rates {
		return report.MergeBy(lists, names, func(copies []Rates) Rates {
			total := sumRates(copies)
			total.ProduceLimit, total.FetchLimit = 0, 0 // a client's limit may be per broker
			return total
		})
	}
	for i, sample := range longest.Samples {
		var copies []Sample
		for _, part := range parts {
			if j := i - len(longest.Samples) + len(part.Samples); j >= 0 {
				copies = append(copies, part.Samples[j])
			}
		}
		merged.Samples = append(merged.Samples, Sample{
			At:           merged.AsOf.Add(sample.At.Sub(longest.AsOf)),
			Total:        sumRates(report.Each(copies, func(s Sample) Rates { return s.Total })),
			Applications: sum(report.Each(copies, func(s Sample) []Rates { return s.Applications })),
			Tenants:      sum(report.Each(copies, func(s Sample) []Rates { return s.Tenants })),
			Clients:      sum(report.Each(copies, func(s Sample) []Rates { return s.Clients })),
			Users:        sum(report.Each(copies, func(s Sample) []Rates { return s.Users })),
			Topics:       sum(report.Each(copies, func(s Sample) []Rates { return s.Topics })),
			Groups:       append([]GroupLag{}, slices.Concat(report.Each(copies, func(s Sample) []GroupLag { return s.Groups })...)...),
		})
	}
	return merged
}

func sumRates(copies []Rates) Rates {
	sum := copies[0]
	for _, r := range copies[1:] {
		sum.Produce += r.Produce
		sum.Fetch += r.Fetch
		sum.ProduceLimit += r.ProduceLimit
		sum.FetchLimit += r.FetchLimit
	}
	return sum
}
