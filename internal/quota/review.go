package quota

import (
	"maps"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Review returns the quotas and the peaks of the logins, of all other users that have either, and of the other
// entities with a quota on a byte rate. It takes the locks for one entity at a time.
func (e *Enforcer) Review(month *peaks.Month, q report.ReviewQuery) (report.Review, error) {
	e.mu.RLock()
	v, err := e.present(), error(nil)
	if q.Draft != nil {
		v, err = e.drafted(month.Now, *q.Draft)
	}
	entities := v.entitiesWithRates()
	e.mu.RUnlock()
	if err != nil {
		return report.Review{}, err
	}
	users := slices.Concat(entities.users, q.Logins, slices.DeleteFunc(month.Names(peaks.Users, ""), q.IsDeleted))
	slices.Sort(users)
	slices.SortFunc(entities.others, model.CompareEntities)

	fc := &forecaster{view: v, month: month}
	rows := report.NewReviewRows(q, month)
	for _, user := range slices.Compact(users) {
		if entity := kafka.UserEntity(user); q.Matches(entity) {
			rows.Add(fc.review(entity, false))
		}
	}
	for _, entity := range slices.Compact(entities.others) {
		if q.Matches(entity) {
			rows.Add(fc.review(entity, false))
		}
	}
	r := rows.Review()
	if q.Limit > 0 {
		for i, row := range r.Entities {
			r.Entities[i] = fc.review(row.Entity.Entity(), true)
		}
	}
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	r.Produce.BrokerTotal, r.Fetch.BrokerTotal = e.shared.totals[model.Produce].rate, e.shared.totals[model.Fetch].rate
	return r, nil
}

// ratedEntities lists the entities with a quota on a byte rate, in no order and with repeats.
type ratedEntities struct {
	users  []string
	others []kafka.Entity
}

func (v view) entitiesWithRates() (r ratedEntities) {
	add := func(entity kafka.Entity) {
		if isUser(entity) {
			r.users = append(r.users, entity.User.Name)
		} else {
			r.others = append(r.others, entity)
		}
	}
	replacesFile := v.draft != nil && v.draft.hasAllUsers
	for _, a := range v.enforcer.accounts.all {
		isOnlyInFile := len(a.override) == 0 && v.base.isInCredentials(a.owner)
		if (a.limits[model.Produce] > 0 || a.limits[model.Fetch] > 0) && !(replacesFile && isOnlyInFile) {
			add(a.owner)
		}
	}
	for entity := range v.base.policy.Observed {
		add(entity)
	}
	if replacesFile {
		r.users = slices.AppendSeq(r.users, maps.Keys(v.draft.users))
	} else {
		r.users = slices.AppendSeq(r.users, maps.Keys(v.base.userRates))
	}
	return r
}

// review returns the row of an entity. For the web UI, it also has the charts and the sentences.
func (fc *forecaster) review(entity kafka.Entity, forUI bool) report.Reviewed {
	row := report.Reviewed{Entity: report.NameOf(entity)}
	traffic := fc.month.Of(peaks.ClientIDs)
	switch id := entity.ClientID; {
	case isUser(entity):
		traffic = fc.month.Of(peaks.Users, entity.User.Name)
		row.Pool = fc.enforcer.poolOf(entity.User.Name)
	case model.IsNamed(id):
		traffic = fc.month.Of(peaks.ClientIDs, fc.candidates(entity, id)...)
	}
	row.LastActiveAt = traffic.LastActiveAt()
	row.Produce = fc.reviewRate(entity, traffic, model.Produce, forUI)
	row.Fetch = fc.reviewRate(entity, traffic, model.Fetch, forUI)
	return row
}

// reviewRate returns one direction of a row, or nil.
func (fc *forecaster) reviewRate(entity kafka.Entity, traffic peaks.Traffic, k model.Kind, forUI bool) *report.ReviewedRate {
	e := fc.enforcer
	e.mu.RLock()
	l := fc.limits(entity, &e.model.Keys[k])
	expiry := e.expiryOf(&l)
	e.mu.RUnlock()
	peak := traffic.Peak(k)
	if !isUser(entity) && !l.has(entity) || peak == 0 && !l.enforced.isSet() && !l.observed.isSet() {
		return nil
	}
	rate := &report.ReviewedRate{Peak: peak, Limited: traffic.Limited(k)}
	rate.ExcessBytes, rate.LastExcessAt = 0, time.Time{} // those of a name include pools, topic rules and earlier values
	if forUI {
		rate.Chart = fc.month.NewChart(e.model.Rules[k].Burst)
		rate.Chart.Include(traffic, k)
	}
	reviewed := func(x value) *report.ReviewedLimit {
		if !x.isSet() {
			return nil
		}
		limit := &report.ReviewedLimit{Limit: x.limit, Source: x.source, BurstSeconds: x.burst.Seconds()}
		if x.entity != entity {
			limit.Level = e.levelOf(x)
		}
		if !forUI {
			limit.Forecast = fc.forecast(entity, x, k, nil)
			return limit
		}
		rate.Chart = fc.month.NewChart(e.model.Rules[k].WithBurst(x.burst).Burst)
		limit.Forecast = fc.forecast(entity, x, k, rate.Chart)
		limit.Forecast.Text = limit.Forecast.String()
		return limit
	}
	rate.Observed = reviewed(l.observed)
	rate.Enforced = reviewed(l.enforced) // last, so that the chart is its own
	if expiry != nil {
		rate.Enforced.EndsAt, rate.Enforced.Then = expiry.At, expiry.Then
	}
	if rate.Observed != nil {
		t := fc.trial(entity, l.observed, k)
		rate.Observed.TriedSince = fc.month.Time(t.Since)
		rate.ExcessBytes, rate.LastExcessAt = float64(t.Excess), fc.month.Time(t.ExcessAt)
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
