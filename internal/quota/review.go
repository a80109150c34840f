package quota

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Review returns the quotas and the peaks of the logins, of all other users that have either, and of the client IDs
// that have a quota. If only is not nil, it leaves out all but that user. It takes the locks for one entity at a time.
func (e *Enforcer) Review(logins []string, peaks usage.Peaks, only *string) report.Review {
	users, others := e.entitiesWithRates()
	users = slices.Concat(users, logins, report.Each(peaks.Users, func(p usage.Peak) string { return p.Name }))
	slices.Sort(users)
	users = slices.Compact(users)
	if only != nil {
		users = slices.DeleteFunc(users, func(user string) bool { return user != *only })
		others = slices.DeleteFunc(others, func(entity kafka.Entity) bool { return entity.User != kafka.Named(*only) })
	}
	r := report.Review{
		Since: peaks.Since, MeasuredSeconds: peaks.MeasuredSeconds, Incomplete: peaks.Incomplete,
		Entities: make([]report.Reviewed, 0, len(users)+len(others)),
	}
	for i, user := range users {
		row := report.Reviewed{Entity: report.EntityName{User: &users[i]}, Pool: e.poolOf(user)}
		r.Add(row, findPeak(peaks.Users, user), e.reviewedRate(kafka.UserEntity(user), model.Produce), e.reviewedRate(kafka.UserEntity(user), model.Fetch))
	}
	for _, entity := range others {
		peak := findPeak(peaks.ClientIDs, entity.ClientID.Name)
		if entity.ClientID.Prefix {
			peak = peakOfPrefix(peaks, entity.ClientID.Name)
		}
		row := report.Reviewed{Entity: report.NameOf(entity)}
		r.Add(row, peak, e.reviewedRate(entity, model.Produce), e.reviewedRate(entity, model.Fetch))
	}
	r.Produce.Peak, r.Fetch.Peak = peaks.Total.Produce, peaks.Total.Fetch
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	r.Produce.BrokerTotal, r.Fetch.BrokerTotal = e.shared.totals[model.Produce].rate, e.shared.totals[model.Fetch].rate
	return r
}

// entitiesWithRates returns the users with a quota on a byte rate, and the sorted entities that have one for a client
// ID or a prefix.
func (e *Enforcer) entitiesWithRates() (users []string, others []kafka.Entity) {
	add := func(entity kafka.Entity) {
		switch {
		case entity.ClientID.Present && !entity.ClientID.Default:
			others = append(others, entity)
		case model.IsNamed(entity.User):
			users = append(users, entity.User.Name)
		}
	}
	e.mu.RLock()
	for _, a := range e.accounts.all {
		if a.limits[model.Produce] > 0 || a.limits[model.Fetch] > 0 {
			add(a.owner)
		}
	}
	for entity := range e.base.policy.Observed {
		add(entity)
	}
	users = slices.AppendSeq(users, maps.Keys(e.base.userRates))
	e.mu.RUnlock()
	slices.SortFunc(others, model.CompareEntities)
	return users, slices.Compact(others)
}

// reviewedRate returns the quotas of an entity's clients that have none of a stronger level.
func (e *Enforcer) reviewedRate(entity kafka.Entity, k model.Kind) (rate report.ReviewedRate) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	l := e.present().limits(entity, &e.model.Keys[k])
	if !isUser(entity) && !l.has(entity) {
		return rate
	}
	reviewed := func(x value) report.ReviewedLimit {
		limit := report.ReviewedLimit{Limit: x.limit, Source: x.source, BurstSeconds: x.burst.Seconds()}
		if x.isSet() && x.entity != entity {
			limit.Level = e.levelOf(x)
		}
		return limit
	}
	rate.Enforced, rate.Observed = reviewed(l.enforced), reviewed(l.observed)
	if expiry := e.expiryOf(&l); expiry != nil {
		rate.Enforced.EndsAt, rate.Enforced.Then = expiry.At, expiry.Then
	}
	return rate
}

func (e *Enforcer) poolOf(user string) string {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	if p := e.shared.match(usage.Key{User: user}).pool; p != nil {
		return p.Name
	}
	return ""
}

func comparePeakName(p usage.Peak, name string) int { return cmp.Compare(p.Name, name) }

func findPeak(sorted []usage.Peak, name string) usage.Peak {
	if i, found := slices.BinarySearchFunc(sorted, name, comparePeakName); found {
		return sorted[i]
	}
	return usage.Peak{}
}

// peakOfPrefix sums the peaks of the applications with a prefix. Those of their client IDs would count a Deployment
// once for each pod that it ever had, so they stand in only for a prefix that is longer than an application's name.
func peakOfPrefix(peaks usage.Peaks, prefix string) usage.Peak {
	for _, sorted := range [][]usage.Peak{peaks.Applications, peaks.ClientIDs} {
		from, _ := slices.BinarySearchFunc(sorted, prefix, comparePeakName)
		to := from
		for to < len(sorted) && strings.HasPrefix(sorted[to].Name, prefix) {
			to++
		}
		if to > from {
			return report.SumPeaks(sorted[from:to])
		}
	}
	return usage.Peak{}
}
