package quota

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// forecaster finds the traffic that a quota binds, and passes it to package peaks. It takes Enforcer.mu for one
// name at a time.
type forecaster struct {
	view
	month *peaks.Month
	// clientIDs lists the measured client IDs by their only user, and shared the others. Both are built on first use.
	clientIDs map[string][]string
	shared    []string
	trials    map[trialGroup]peaks.Trial // built on first use
}

// forecast evaluates a value for the clients of an entity. x is among the limits of that entity. chart, unless it is
// nil, gets the peaks that decide the forecast.
func (fc *forecaster) forecast(of kafka.Entity, x value, k model.Kind, chart *peaks.Chart) *peaks.Forecast {
	m := &fc.enforcer.model
	level := m.LevelOf(x.entity)
	burst := m.Rules[k].WithBurst(x.burst).Burst
	one := func(t *peaks.Traffic) peaks.Forecast {
		if t == nil {
			return peaks.NoOwnPeaks
		}
		if chart != nil {
			chart.Include(*t, k)
		}
		return t.Forecast(k, x.limit, burst)
	}
	var group peaks.Group
	if m.Levels[level].Owner != model.OwnerUser {
		for name, t := range fc.clientBuckets(of, x, k) {
			if m.Levels[level].OwnsBucket() {
				return new(one(t))
			}
			group.Add(name, one(t))
		}
		return new(group.Forecast(fc.month, peaks.ClientIDs))
	}
	ofUser := func(user string) peaks.Forecast {
		t := fc.month.Of(peaks.Users, user)
		t.HasOthers = fc.hasStronger(level, &user, k)
		return one(&t)
	}
	if model.IsNamed(of.User) {
		return new(ofUser(of.User.Name))
	}
	for _, user := range fc.month.Names(peaks.Users, "") {
		if fc.binds(kafka.UserEntity(user), x, k) {
			group.Add(user, ofUser(user))
		}
	}
	return new(group.Forecast(fc.month, peaks.Users))
}

// binds reports whether x is the value of its mode for the clients of an entity.
func (fc *forecaster) binds(clients kafka.Entity, x value, k model.Kind) bool {
	fc.enforcer.mu.RLock()
	defer fc.enforcer.mu.RUnlock()
	l := fc.limits(clients, &fc.enforcer.model.Keys[k])
	if x.observed {
		return l.observed.entity == x.entity
	}
	return l.enforced.entity == x.entity
}

// hasStronger reports whether a quota above a level may take some of the clients of a user, or of a client ID if user
// is nil. Their traffic is in that name's peaks all the same.
func (fc *forecaster) hasStronger(level int8, user *string, k model.Kind) bool {
	e := fc.enforcer
	e.mu.RLock()
	defer e.mu.RUnlock()
	for i := range level {
		isDrafted := fc.draft != nil && fc.draft.levels[i]
		switch l := &e.model.Levels[i]; {
		case e.countByLevel[i] == 0 && !isDrafted:
		case user != nil && l.Owner == model.OwnerUser: // it takes all of a user's clients or none
		case user == nil || isDrafted || !l.NamesUser():
			return true
		default:
			for a := range e.accounts.byUser().Matching(func(a *account) string { return a.owner.User.Name }, *user) {
				if a.level == i && a.limits[k] > 0 {
					return true
				}
			}
		}
	}
	return false
}

// clientBuckets yields the traffic of each token bucket that a value for client IDs gives the clients of an entity. The
// peaks of a client ID are those of all its users together, so a bucket of one of several users yields nil.
func (fc *forecaster) clientBuckets(of kafka.Entity, x value, k model.Kind) iter.Seq2[string, *peaks.Traffic] {
	e := fc.enforcer
	level := e.model.LevelOf(x.entity)
	ownerType := e.model.Levels[level].Owner
	isPerUser := ownerType == model.OwnerPair || ownerType == model.OwnerUserPrefix
	type members struct {
		ids       []string
		hasShared bool
	}
	byOwner := map[kafka.Entity]members{}
	for _, id := range fc.candidates(of, x.entity.ClientID) {
		t := fc.month.Of(peaks.ClientIDs, id)
		user, isOnly := t.User()
		client := kafka.Entity{User: of.User, ClientID: kafka.Named(id)}
		if isOnly {
			client.User = kafka.Named(user)
		}
		isOfAnother := model.IsNamed(of.User) && client.User != of.User
		if isOfAnother || !fc.binds(client, x, k) {
			continue
		}
		owner := e.ownerOf(x, client)
		byOwner[owner] = members{append(byOwner[owner].ids, id), byOwner[owner].hasShared || !isOnly && !t.IsEmpty()}
	}
	return func(yield func(string, *peaks.Traffic) bool) {
		for _, owner := range slices.SortedFunc(maps.Keys(byOwner), model.CompareEntities) {
			m := byOwner[owner]
			t := new(fc.month.Of(peaks.ClientIDs, m.ids...))
			t.MayLack = t.MayLack || owner.ClientID.Prefix && fc.month.IsIncomplete(peaks.ClientIDs)
			t.HasOthers = m.hasShared && fc.hasStronger(level, nil, k)
			name := owner.ClientID.Name
			if isPerUser && m.hasShared {
				t = nil
			} else if isPerUser {
				name += " of " + owner.User.Name
			}
			if !yield(name, t) {
				return
			}
		}
	}
}

// candidates returns the measured client IDs that match a name, and that the user of an entity may have used.
func (fc *forecaster) candidates(of kafka.Entity, id kafka.EntityName) []string {
	if model.IsNamed(id) && !id.Prefix {
		return []string{model.TruncateClientID(id.Name)}
	}
	if !model.IsNamed(of.User) {
		return fc.month.Names(peaks.ClientIDs, id.Name)
	}
	if fc.clientIDs == nil {
		fc.clientIDs = map[string][]string{}
		for _, name := range fc.month.Names(peaks.ClientIDs, "") {
			if user, isOnly := fc.month.Of(peaks.ClientIDs, name).User(); isOnly {
				fc.clientIDs[user] = append(fc.clientIDs[user], name)
			} else {
				fc.shared = append(fc.shared, name)
			}
		}
	}
	ids := slices.DeleteFunc(slices.Clone(fc.clientIDs[of.User.Name]), func(name string) bool { return !strings.HasPrefix(name, id.Name) })
	// One shared ID is enough to keep the quota from fitting, and all of them for each user would be slow.
	if i, _ := slices.BinarySearch(fc.shared, id.Name); i < len(fc.shared) && strings.HasPrefix(fc.shared[i], id.Name) {
		ids = append(ids, fc.shared[i])
	}
	return ids
}

// Try forecasts another rate or burst for an entity, as a command would set them. It changes nothing.
func (e *Enforcer) Try(month *peaks.Month, q report.TryQuery) (report.Tried, error) {
	entity, invalid := e.model.ParseEntity(model.ComponentsOf(q.Entity.Entity()))
	if invalid != nil || entity.IP.Present {
		return report.Tried{}, fmt.Errorf("%.300q cannot have a byte rate in this quota model", q.Entity.Entity())
	}
	key := &e.model.Keys[q.Kind]
	e.mu.RLock()
	now, l := e.present().limits(entity, key), e.present().layers(entity)
	x := value{entity: entity, limit: cmp.Or(q.Rate, now.observed.limit, now.enforced.limit, math.MaxFloat64), source: report.SourceOverride}
	x.burst = e.present().burstOf(x, key)
	if q.InFile {
		x.burst = cmp.Or(l.files[0].burst, l.files[0].observed.Burst)
	}
	x.burst = cmp.Or(q.Burst, x.burst, e.model.Rules[q.Kind].Burst)
	d := &draft{overrides: map[kafka.Entity]Setting{entity: {Limits: model.Limits{key.Name: x.limit}}}}
	d.levels[e.model.LevelOf(entity)] = true
	fc := forecaster{view: view{enforcer: e, base: e.base, draft: d}, month: month}
	_, hasOverride := l.override.Get(key.Name)
	tried := report.Tried{
		BurstSeconds: x.burst.Seconds(), InFile: q.InFile, ObservedInFile: l.files[0].observed.Observe,
		Overridden: hasOverride || e.model.OverridesAllKeys && len(l.override) > 0,
	}
	e.mu.RUnlock()

	tried.Chart = month.NewChart(x.burst)
	tried.Forecast = fc.forecast(entity, x, q.Kind, tried.Chart)
	if x.limit < math.MaxFloat64 {
		tried.Rate = x.limit
		tried.Forecast.Text = tried.Forecast.String()
	}
	return tried, nil
}

// AuditForecast returns a field for the audit line of a change, with the verdicts of the entity's own byte rates. They are
// computed only if the line is written.
func (e *Enforcer) AuditForecast(entity kafka.Entity) zap.Field { return e.AuditForecasts(entity)[0] }

// AuditResults is AuditForecasts for the entities of the results.
func (e *Enforcer) AuditResults(results []Result) []zap.Field {
	return e.AuditForecasts(report.Each(results, func(r Result) kafka.Entity {
		entity, _ := e.model.ParseEntity(r.Components) // a rejected change has no such line
		return entity
	})...)
}

// AuditForecasts is AuditForecast for several entities. They share one copy of the peaks, because a prefix or a default
// needs those of all client IDs. Only one goroutine at a time may log the fields.
func (e *Enforcer) AuditForecasts(entities ...kafka.Entity) []zap.Field {
	shared := sync.OnceValue(func() *forecaster {
		month := &peaks.Month{Now: time.Now(), Missing: e.options.Clustered}
		month.Snapshots = append(month.Snapshots, e.shared.snapshot(report.SelectionOf(entities...)))
		e.mu.RLock()
		defer e.mu.RUnlock()
		return &forecaster{view: e.present(), month: month}
	})
	return report.Each(entities, func(entity kafka.Entity) zap.Field {
		return zap.Inline(zapcore.ObjectMarshalerFunc(func(out zapcore.ObjectEncoder) error {
			if !entity.IP.Present && e.model.LevelOf(entity) != model.NoLevel {
				shared().addVerdicts(out, entity)
			}
			return nil
		}))
	})
}

func (fc *forecaster) addVerdicts(out zapcore.ObjectEncoder, entity kafka.Entity) {
	e := fc.enforcer
	for k := range model.Kind(model.Directions) {
		e.mu.RLock()
		l := fc.limits(entity, &e.model.Keys[k])
		e.mu.RUnlock()
		for i, x := range [...]value{l.enforced, l.observed} {
			if x.entity != entity {
				continue
			}
			// One broker of a cluster can prove a throttle, but nothing else.
			if f := fc.forecast(entity, x, k, nil); f.Verdict == peaks.Throttles || !e.options.Clustered {
				out.AddString([...]string{"forecast_", "forecast_observed_"}[i]+k.String(), f.Verdict)
			}
		}
	}
}
