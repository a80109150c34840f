package quota

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/series"
)

// Order is a way to rank quota usage.
type Order string

// The orders of Top.
const (
	ByUse      Order = "use"      // highest utilization first
	ByRate     Order = "rate"     // by Kind, then highest rate first
	ByThrottle Order = "throttle" // highest throttle rate first, then most muted connections
	ByUser     Order = "user"     // by user, client ID and IP address
)

// Summary counts all entities, regardless of any filter.
type Summary struct {
	Entities          int   `json:"entities"`           // with a quota that Top ranks
	ThrottledEntities int   `json:"throttled_entities"` // muted, or throttled within RateWindow
	MutedConnections  int64 `json:"muted_connections"`
}

// rankedQuota is one quota of one account. Lower ranks come first.
type rankedQuota struct {
	account *account
	rank    [2]float64
}

func compareUsage(a, b rankedQuota) int {
	if c := slices.Compare(a.rank[:], b.rank[:]); c != 0 {
		return c
	}
	x, y := &a.account.owner, &b.account.owner
	return cmp.Or(compareNames(x.User, y.User), compareNames(x.ClientID, y.ClientID), compareNames(x.IP, y.IP))
}

// Top is like Status, but orders entities by their highest-ranking quota under
// f.Sort. It ranks the enforced quotas that have been charged or are set on a
// named entity, and omits entities without one.
func (e *Enforcer) Top(now time.Time, f StatusFilter) ([]EntityStatus, Summary) {
	at, words := e.ticksOf(now), strings.Fields(f.Search)
	e.mu.RLock()
	defer e.mu.RUnlock()
	var summary Summary
	top := series.NewTop(cmp.Or(f.Limit, len(e.accounts.all)), compareUsage)
	for _, a := range e.accounts.all {
		summary.add(a, at)
		if !f.matches(a, at) {
			continue
		}
		if u, ok := a.bestUsage(f.Sort, words, at); ok {
			top.Add(u)
		}
	}
	entities := []EntityStatus{}
	for _, u := range top.Sorted() {
		entities = append(entities, e.status(u.account, now))
	}
	return entities, summary
}

func (s *Summary) add(a *account, now int64) {
	ranked := false
	for k, b := range a.buckets {
		ranked = ranked || a.isRanked(Kind(k))
		if b != nil {
			s.MutedConnections += b.mutedCount()
		}
	}
	if ranked {
		s.Entities++
	}
	if a.isThrottled(now) {
		s.ThrottledEntities++
	}
}

func (a *account) isRanked(k Kind) bool {
	b := a.buckets[k]
	limited := a.limits[k] > 0 || b != nil && b.isLimited()
	return limited && !hasDefault(a.owner) || b != nil && b.totals().checks > 0
}

// bestUsage returns the highest-ranking quota that matches the search words.
func (a *account) bestUsage(o Order, words []string, now int64) (best rankedQuota, ok bool) {
	for k := range Kind(kinds) {
		if !a.isRanked(k) || !containsAll(a.owner, k, words) {
			continue
		}
		if u := (rankedQuota{a, o.rank(k, a.buckets[k], now)}); !ok || compareUsage(u, best) < 0 {
			best, ok = u, true
		}
	}
	return best, ok
}

func containsAll(owner kafka.Entity, k Kind, words []string) bool {
	names := []string{k.String(), owner.User.Name, owner.ClientID.Name, owner.IP.Name}
	for _, word := range words {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, word) }) {
			return false
		}
	}
	return true
}

// rank returns the sort key of a bucket. A nil bucket ranks like an idle one.
func (o Order) rank(k Kind, b *bucket, now int64) [2]float64 {
	var r rates
	var utilization, muted float64
	if b != nil {
		r = b.rates(b.totals(), now)
		utilization, muted = r.units/b.configuredRate(), float64(b.mutedCount())
	}
	switch o {
	case ByUse:
		return [2]float64{-utilization}
	case ByRate:
		return [2]float64{float64(k), -r.units}
	case ByThrottle:
		return [2]float64{-r.throttleSeconds, -muted}
	default:
		return [2]float64{}
	}
}
