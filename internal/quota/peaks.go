package quota

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
)

// PeakSnapshot returns the selected peaks of this broker.
func (e *Enforcer) PeakSnapshot(selected peaks.Selection) *peaks.Snapshot {
	s := e.shared.snapshot(selected)
	if selected.All || selected.Trials {
		s.Trials = e.copyTrials(time.Now())
	}
	return s
}

func (s *sharedState) snapshot(selected peaks.Selection) *peaks.Snapshot {
	s.mu.Lock()
	now := time.Now()
	snapshot := s.clients.PeakSnapshot(selected, now, s.clock.Ticks(now))
	s.mu.Unlock()
	return snapshot.Sort()
}

// Summarize returns the peak rates of the users, client IDs and applications that had traffic.
func (e *Enforcer) Summarize(month *peaks.Month) peaks.Summary {
	s := month.Summary()
	s.BurstSeconds = e.model.Rules[model.Produce].Burst.Seconds()
	for i := range s.Users {
		p := &s.Users[i]
		for k, demand := range [...]*peaks.Demand{model.Produce: &p.ProduceDemand, model.Fetch: &p.FetchDemand} {
			e.mu.RLock()
			x := e.present().limits(kafka.UserEntity(p.Name), &e.model.Keys[k]).enforced
			e.mu.RUnlock()
			p.HasOwnQuota = p.HasOwnQuota || model.IsNamed(x.entity.User)
			if demand.Rate > 0 {
				demand.Enforced = x.limit
			}
		}
	}
	return s
}

// hasQuota is peaks.Table.HasQuota.
func (e *Enforcer) hasQuota(kind peaks.Kind) func(name string) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	entities, named := e.present().entitiesWithRates(), map[string]bool{}
	if kind == peaks.Users {
		for _, user := range entities.users {
			named[user] = true
		}
	}
	for _, entity := range entities.others {
		if kind == peaks.ClientIDs && namesClientID(entity) {
			named[entity.ClientID.Name] = true
		}
	}
	return func(name string) bool { return named[name] }
}
