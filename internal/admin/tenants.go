package admin

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// Tenants is the response of /v1/tenants.
type Tenants struct {
	AsOf    time.Time `json:"as_of"`
	Matched int       `json:"matched"`
	Tenants []Tenant  `json:"tenants"` // rejected first, then closest to a limit
	Budgets []Holding `json:"budgets"` // what all tenants hold
	Brokers *Coverage `json:"brokers,omitempty"`

	TotalRetention *stored.RetentionStatus `json:"total_retention,omitempty"` // the broker's own
}

// Tenant is what a pool, or a user in no pool, holds.
type Tenant struct {
	Pool      string    `json:"pool,omitempty"`
	User      string    `json:"user,omitempty"`
	Mode      string    `json:"mode"`
	Resources []Holding `json:"resources"` // those that are used, limited or were rejected

	TotalRetention *stored.RetentionStatus `json:"total_retention,omitempty"`
}

// Holding is the use of one resource.
type Holding struct {
	Resource   string `json:"resource"`
	Unit       string `json:"unit"` // bytes or count
	Used       int64  `json:"used"`
	Limit      int64  `json:"limit,omitempty"`      // of the policy, or the size of a budget
	FairLimit  int64  `json:"fair_limit,omitempty"` // what the fair limit allows now
	Rejections int64  `json:"rejections"`
	// RejectedBy names the tenant.Cause that made a request fail within the last minute.
	RejectedBy string `json:"rejected_by,omitempty"`
	// UnfitBatch is that of tenant.Status. Only storage has it.
	UnfitBatch int64 `json:"unfit_batch,omitempty"`
	// Utilisation is the used part of the tighter limit. Of a limit that each broker has, it
	// is the part on FullestBroker.
	Utilisation   float64         `json:"utilisation"`
	FullestBroker *kafka.BrokerID `json:"fullest_broker,omitempty"`
}

func newHolding(r tenant.Resource, used, limit, fair, rejections int64) Holding {
	h := Holding{Resource: r.String(), Unit: r.Unit(), Used: used, Limit: limit, FairLimit: fair, Rejections: rejections}
	h.Utilisation = max(partOf(used, limit), partOf(used, fair))
	return h
}

func partOf(used, limit int64) float64 {
	if limit == 0 {
		return 0
	}
	return float64(used) / float64(limit)
}

func (s *Server) tenantsView() view[Tenants] {
	parse := func(query string) (report.StatusFilter, error) {
		f, _, err := parseFilterWith(query, "search", "limit", "brokers")
		f.Limit = cmp.Or(f.Limit, defaultListingLimit)
		return f, err
	}
	local := func(query string, forMerge bool) (Tenants, error) {
		f, err := parse(query)
		if err != nil {
			return Tenants{}, err
		}
		var broker *kafka.BrokerID
		if forMerge {
			broker, f.Limit = &s.deps.NodeID, max(f.Limit, report.MergedRows)
		}
		return s.tenants(strings.Fields(strings.ToLower(f.Search)), broker).fullest(f.Limit), nil
	}
	return view[Tenants]{local, func(parts []Tenants, query string, c *Coverage) Tenants {
		f, _ := parse(query)
		merged := Tenants{AsOf: parts[0].AsOf, Brokers: c, TotalRetention: parts[0].TotalRetention}
		merged.Budgets = mergeHoldings(report.Each(parts, func(t Tenants) []Holding { return t.Budgets }), func(string) bool { return false })
		for i, h := range merged.Budgets {
			if h.Resource == tenant.Partitions.String() { // every broker counts all of them
				merged.Budgets[i] = newHolding(tenant.Partitions, h.Used/int64(len(parts)), h.Limit, 0, 0)
			}
		}
		merged.Tenants = report.MergeBy(report.Each(parts, func(t Tenants) []Tenant { return t.Tenants }),
			func(t Tenant) [2]string { return [2]string{t.Pool, t.User} },
			func(copies []Tenant) Tenant {
				t := copies[0]
				t.Resources = mergeHoldings(report.Each(copies, func(t Tenant) []Holding { return t.Resources }), hasClusterLimit)
				for _, other := range copies[1:] {
					t.TotalRetention = t.TotalRetention.Plus(other.TotalRetention)
				}
				return t
			})
		return merged.fullest(f.Limit)
	}}
}

// hasClusterLimit reports whether a pool's limit on a resource is a total for the cluster.
func hasClusterLimit(resource string) bool { return resource != tenant.Connections.String() }

func (s *Server) tenants(words []string, broker *kafka.BrokerID) Tenants {
	all := Tenants{AsOf: time.Now().UTC(), Tenants: []Tenant{}, Budgets: []Holding{}, TotalRetention: s.totalRetention("")}
	add := func(list *[]Holding, h Holding) {
		h.FullestBroker = broker
		*list = append(*list, h)
	}
	for _, status := range s.deps.Tenants.Tenants() {
		t := Tenant{Pool: status.Name.Pool, User: status.Name.User, Mode: report.ModeName(status.Observe), Resources: []Holding{}}
		if status.Name.IsZero() {
			t.User = tenant.UnownedLabel
		}
		for r := range tenant.NumResources {
			h := newHolding(r, status.Used[r], status.Limits[r], status.Fair[r], status.Counters.Rejections[r])
			h.RejectedBy = status.RejectedBy[r]
			if r == tenant.Storage {
				h.UnfitBatch = status.UnfitBatch
			}
			if h.Used+h.Limit+h.Rejections > 0 || h.RejectedBy != "" {
				add(&t.Resources, h)
			}
		}
		if !containsWords(t.Pool+t.User, words) {
			continue
		}
		if t.Pool != "" {
			t.TotalRetention = s.totalRetention(t.Pool)
		}
		all.Tenants = append(all.Tenants, t)
	}
	used, sizes := s.deps.Tenants.Budgets()
	for r := range tenant.NumResources {
		if sizes[r] > 0 {
			add(&all.Budgets, newHolding(r, used[r], sizes[r], 0, 0))
		}
	}
	return all
}

func (s *Server) totalRetention(tenant string) *stored.RetentionStatus {
	if s.deps.TotalRetention == nil {
		return nil
	}
	return s.deps.TotalRetention(tenant)
}

// fullest keeps the n tenants that are rejected or closest to a limit.
func (all Tenants) fullest(n int) Tenants {
	highest := func(t Tenant) (utilization float64) {
		for _, h := range t.Resources {
			if h.RejectedBy != "" || h.UnfitBatch > 0 {
				return math.Inf(1)
			}
			utilization = max(utilization, h.Utilisation)
		}
		return utilization
	}
	slices.SortFunc(all.Tenants, func(a, b Tenant) int {
		return cmp.Or(cmp.Compare(highest(b), highest(a)), cmp.Compare(a.User, b.User), cmp.Compare(a.Pool, b.Pool))
	})
	all.Matched = len(all.Tenants)
	all.Tenants = first(all.Tenants, n)
	return all
}

func mergeHoldings(lists [][]Holding, isClusterLimit func(resource string) bool) []Holding {
	return report.MergeBy(lists, func(h Holding) string { return h.Resource }, func(copies []Holding) Holding {
		merged := slices.MaxFunc(copies, func(a, b Holding) int { return cmp.Compare(a.Utilisation, b.Utilisation) })
		merged.Used, merged.Rejections = 0, 0
		for _, h := range copies {
			merged.Used += h.Used
			merged.Rejections += h.Rejections
			merged.RejectedBy = cmp.Or(merged.RejectedBy, h.RejectedBy)
			merged.UnfitBatch = max(merged.UnfitBatch, h.UnfitBatch)
		}
		total := partOf(merged.Used, merged.Limit)
		if merged.Utilisation == 0 || (isClusterLimit(merged.Resource) && total >= merged.Utilisation) {
			merged.Utilisation, merged.FullestBroker = total, nil
		}
		return merged
	})
}
