package report

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Account is a view of an entity that has a quota or a bucket. It is valid while the
// caller holds the lock of the accounts.
type Account struct {
	Owner   *kafka.Entity
	Limits  *[model.Kinds]float64 // its own quotas; 0 is none
	Buckets *[model.Kinds]*bucket.Bucket
}

// ByName returns the matching accounts, sorted by name.
func ByName(accounts iter.Seq[Account], f StatusFilter, now int64) []Account {
	first := series.NewTop(cmp.Or(f.Limit, math.MaxInt), func(a, b Account) int { return model.CompareEntities(*a.Owner, *b.Owner) })
	for a := range accounts {
		if f.matches(a, now) {
			first.Add(a)
		}
	}
	return first.Sorted()
}

func (f StatusFilter) matches(a Account, now int64) bool {
	return (f.User == nil || a.Owner.User == kafka.Named(*f.User)) &&
		(f.ClientID == nil || a.Owner.ClientID == kafka.Named(*f.ClientID)) &&
		(f.IP == nil || a.Owner.IP == kafka.Named(*f.IP)) &&
		(!f.Throttled || a.isThrottled(now))
}

// isThrottled reports whether the account has a muted connection or was
// throttled within RateWindow.
func (a Account) isThrottled(now int64) bool {
	for _, b := range a.Buckets {
		if b != nil && b.IsThrottled(now) {
			return true
		}
	}
	return false
}

// rankedQuota is one quota of one account. Lower ranks come first.
type rankedQuota struct {
	account Account
	rank    [2]float64
}

func compareUsage(a, b rankedQuota) int {
	if c := slices.Compare(a.rank[:], b.rank[:]); c != 0 {
		return c
	}
	x, y := a.account.Owner, b.account.Owner
	return cmp.Or(model.CompareNames(x.User, y.User), model.CompareNames(x.ClientID, y.ClientID), model.CompareNames(x.IP, y.IP))
}

// Top returns the matching accounts in the order of their highest-ranking quota under
// f.Sort. It ranks the enforced quotas that have been charged or are set on a named
// entity, and omits accounts without one.
func Top(accounts iter.Seq[Account], f StatusFilter, now int64) (selected []Account, summary Summary) {
	words := strings.Fields(f.Search)
	top := series.NewTop(cmp.Or(f.Limit, math.MaxInt), compareUsage)
	for a := range accounts {
		summary.add(a, now)
		if !f.matches(a, now) {
			continue
		}
		if u, ok := a.bestUsage(f.Sort, words, now); ok {
			top.Add(u)
		}
	}
	for _, u := range top.Sorted() {
		selected = append(selected, u.account)
	}
	return selected, summary
}

func (s *Summary) add(a Account, now int64) {
	ranked := false
	for k, b := range a.Buckets {
		ranked = ranked || a.isRanked(model.Kind(k))
		if b != nil {
			s.MutedConnections += b.MutedCount()
		}
	}
	if ranked {
		s.Entities++
	}
	if a.isThrottled(now) {
		s.ThrottledEntities++
	}
}

func (a Account) isRanked(k model.Kind) bool {
	b := a.Buckets[k]
	limited := a.Limits[k] > 0 || b != nil && b.IsLimited()
	return limited && !model.HasDefault(*a.Owner) || b != nil && b.Totals().Checks > 0
}

// bestUsage returns the highest-ranking quota that matches the search words.
func (a Account) bestUsage(o Order, words []string, now int64) (best rankedQuota, ok bool) {
	for k := range model.Kind(model.Kinds) {
		if !a.isRanked(k) || !containsAll(*a.Owner, k, words) {
			continue
		}
		if u := (rankedQuota{a, o.rank(k, a.Buckets[k], now)}); !ok || compareUsage(u, best) < 0 {
			best, ok = u, true
		}
	}
	return best, ok
}

func containsAll(owner kafka.Entity, k model.Kind, words []string) bool {
	names := []string{k.String(), owner.User.Name, owner.ClientID.Name, owner.IP.Name}
	for _, word := range words {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, word) }) {
			return false
		}
	}
	return true
}

// rank returns the sort key of a bucket. A nil bucket ranks like an idle one.
func (o Order) rank(k model.Kind, b *bucket.Bucket, now int64) [2]float64 {
	var r bucket.Rates
	var utilization, muted float64
	if b != nil {
		r = b.Rates(b.Totals(), now)
		utilization, muted = r.Units/b.ConfiguredRate(), float64(b.MutedCount())
	}
	switch o {
	case ByUse:
		return [2]float64{-utilization}
	case ByRate:
		return [2]float64{float64(k), -r.Units}
	case ByThrottle:
		return [2]float64{-r.ThrottleSeconds, -muted}
	default:
		return [2]float64{}
	}
}
