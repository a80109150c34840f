package quota

import (
	"maps"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
)

// The excess of an observed quota means something only for one rate and burst. So each token bucket has a
// peaks.Trial, which outlasts the bucket and restarts, and ends with any change of the value.

// trialOf returns an empty trial of an observed value.
func (e *Enforcer) trialOf(x value, k model.Kind) peaks.Trial {
	return peaks.Trial{Level: e.model.LevelOf(x.entity), Rate: x.limit, Burst: e.model.Rules[k].WithBurst(x.burst).Burst}
}

// trialIn returns an empty trial of the value that a view has on the level of another trial. It returns the zero value
// if there is none. The caller holds mu.
func (e *Enforcer) trialIn(v view, key peaks.TrialKey, level int8) peaks.Trial {
	if int(level) >= len(e.model.Levels) { // stored under the other model
		return peaks.Trial{}
	}
	l := v.layers(e.model.Levels[level].Stored(key.Owner.User.Name, key.Owner.ClientID.Name))
	for x := range l.values(&e.model.Keys[key.Kind]) {
		if x.observed {
			return e.trialOf(x, key.Kind)
		}
	}
	return peaks.Trial{}
}

// endChangedTrials ends the trials whose value a reload has changed, and fills their token buckets. The caller holds mu.
func (e *Enforcer) endChangedTrials(before view, now int64) {
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	for key, l := range o.limits {
		l.start(e.trialIn(e.present(), key, l.quota.Level), now)
	}
	// A start restores the trials before it has read both files, so a value that was not there is no change.
	maps.DeleteFunc(o.trials.ByKey, func(key peaks.TrialKey, t peaks.Trial) bool {
		return !t.IsOf(e.trialIn(e.present(), key, t.Level)) && t.IsOf(e.trialIn(before, key, t.Level))
	})
}

// start gives l a value. If that is another one, it begins with a full bucket. The caller holds observedLimits.mu.
func (l *observedLimit) start(quota peaks.Trial, now int64) {
	if l.quota.IsOf(quota) {
		return
	}
	l.quota = quota
	l.configure(0, 0, true, now)
	l.configure(quota.Rate, quota.Burst, true, now)
	l.bucket.Backdate(time.Minute) // the request that creates it is charged at its arrival time
	l.allowed, l.excess = l.traffic.Allowed(), l.traffic.Excess()
}

// flushTrials adds what the token buckets have counted to the trials. The caller holds observedLimits.mu.
func (e *Enforcer) flushTrials(wall time.Time) {
	o := &e.observer
	for key, l := range o.limits {
		allowed, excess := l.traffic.Allowed(), l.traffic.Excess()
		if allowed == l.allowed && excess == l.excess || l.quota.Rate == 0 {
			continue
		}
		recent := l.quota
		recent.Since, recent.ActiveAt = uint32(wall.Unix()), uint32(wall.Unix())
		if recent.Excess = excess - l.excess; recent.Excess > 0 {
			recent.ExcessAt = recent.ActiveAt
		}
		l.allowed, l.excess = allowed, excess

		// The files bound the trials of named entities. Clients choose the names under a default.
		t, exists := o.trials.ByKey[key]
		isUnderDefault := !e.model.Levels[recent.Level].OwnsBucket()
		if !exists && isUnderDefault && len(o.trials.ByKey) >= e.options.maxUnconfigured() {
			o.trials.DroppedAt = wall.Unix()
			continue
		}
		if !t.IsOf(recent) {
			t = peaks.Trial{}
		}
		o.trials.ByKey[key] = t.Plus(recent)
	}
}

// copyTrials returns the present trials.
func (e *Enforcer) copyTrials(wall time.Time) peaks.Trials {
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	e.flushTrials(wall)
	return peaks.Trials{ByKey: maps.Clone(o.trials.ByKey), DroppedAt: o.trials.DroppedAt}
}

// restoreTrials adds the trials of an earlier run, unless this one has begun them anew with another value.
func (e *Enforcer) restoreTrials(stored peaks.Trials) {
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	o.trials.DroppedAt = max(o.trials.DroppedAt, stored.DroppedAt)
	for key, old := range stored.ByKey {
		if t, exists := o.trials.ByKey[key]; !exists || t.IsOf(old) {
			o.trials.ByKey[key] = t.Plus(old)
		}
	}
}

// dropStaleTrials removes the trials whose value has changed during a stop, and those under a default that have had no
// traffic for a month.
func (e *Enforcer) dropStaleTrials(wall time.Time) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.trials.ByKey, func(key peaks.TrialKey, t peaks.Trial) bool {
		return !t.IsOf(e.trialIn(e.present(), key, t.Level)) || t.IsIdle(wall) && !e.model.Levels[t.Level].OwnsBucket()
	})
}

// trial returns what all brokers have counted of an observed value, for the clients of an entity.
func (fc *forecaster) trial(of kafka.Entity, x value, k model.Kind) (sum peaks.Trial) {
	e := fc.enforcer
	quota := e.trialOf(x, k)
	level := &e.model.Levels[quota.Level]
	if level.OwnsBucket() || level.Owner == model.OwnerUser && model.IsNamed(of.User) {
		return fc.month.Trial(peaks.TrialKey{Owner: e.ownerOf(x, of), Kind: k}, quota)
	}
	if fc.trials == nil {
		fc.trials = map[trialGroup]peaks.Trial{}
		for key, t := range fc.month.Trials {
			if int(t.Level) >= len(e.model.Levels) || e.model.Levels[t.Level].OwnsBucket() {
				continue
			}
			g := trialGroup{e.model.Levels[t.Level].Stored(key.Owner.User.Name, key.Owner.ClientID.Name), "", key.Kind, t.Rate, t.Burst}
			fc.trials[g] = fc.trials[g].Plus(t)
			if g.user = key.Owner.User.Name; g.user != "" {
				fc.trials[g] = fc.trials[g].Plus(t)
			}
		}
	}
	return fc.trials[trialGroup{x.entity, of.User.Name, k, quota.Rate, quota.Burst}]
}

// trialGroup identifies the token buckets of a default: those of one user, or all.
type trialGroup struct {
	setOn kafka.Entity
	user  string
	kind  model.Kind
	rate  float64
	burst time.Duration
}
