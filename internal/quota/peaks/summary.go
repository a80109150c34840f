package peaks

import (
	"time"

	"kaasd/internal/quota/model"
)

const (
	// SuggestedBurst is the burst of a suggested quota. A shorter one would need a higher rate.
	SuggestedBurst = time.Minute
	// shortMeasurement is how long a new name's averages of a minute are still rising.
	shortMeasurement = 5 * time.Minute
)

// Summary lists the peaks of the days that are kept, by name.
type Summary struct {
	Coverage
	Total        Peak    `json:"total"` // of all clients together
	Users        []Peak  `json:"users"`
	ClientIDs    []Peak  `json:"client_ids"`
	Applications []Peak  `json:"applications"`
	BurstSeconds float64 `json:"burst_seconds"` // of a user's quota
}

// Coverage says what a Month has measured.
type Coverage struct {
	Since            time.Time `json:"since"`
	MeasuredSeconds  float64   `json:"measured_seconds"`
	Incomplete       bool      `json:"incomplete,omitempty"` // some names did not fit into memory
	IncompleteTables []string  `json:"incomplete_tables,omitempty"`
}

// Coverage describes m.
func (m *Month) Coverage() Coverage {
	since, tables := m.Since(), m.IncompleteTables()
	return Coverage{since, float64(m.Now.Unix() - since.Unix()), len(tables) > 0, tables}
}

// Peak is the highest rate of a user, client ID or application, in bytes per second. In a cluster it is that of the busiest
// broker, unless they share each quota.
type Peak struct {
	Name          string  `json:"name"`
	Produce       float64 `json:"produce"` // of 60 s
	Fetch         float64 `json:"fetch"`
	Throttled     bool    `json:"throttled"` // its demand may be higher
	ProduceSecond float64 `json:"produce_second"`
	FetchSecond   float64 `json:"fetch_second"`

	ProduceDemand  Demand    `json:"produce_demand,omitzero"`
	FetchDemand    Demand    `json:"fetch_demand,omitzero"`
	ProduceLimited Limited   `json:"produce_limited,omitzero"`
	FetchLimited   Limited   `json:"fetch_limited,omitzero"`
	LastActiveAt   time.Time `json:"last_active_at,omitzero"`
	HasOwnQuota    bool      `json:"has_own_quota,omitempty"` // an enforced byte rate other than a default binds this user
}

// Demand is the rate that a quota with SuggestedBurst needs. In a cluster it is the sum of the brokers, so that the
// quota outlasts the loss of one.
type Demand struct {
	Rate float64 `json:"rate"`
	// Short is set if the name is new. Rate is then the peak of one second.
	Short bool `json:"short,omitempty"`
	// SkippedDays were throttled, so a backlog has inflated their peaks. None are skipped if all were throttled.
	SkippedDays []string `json:"skipped_days,omitempty"`
	Throttled   bool     `json:"throttled,omitempty"` // on all days
	Enforced    float64  `json:"enforced,omitempty"`  // the quota that binds this user now
}

// Limited is what limits of any kind have done to the traffic of one direction, or would have done.
type Limited struct {
	ThrottledSeconds float64   `json:"throttled_seconds,omitempty"`
	ExcessBytes      float64   `json:"observed_excess_bytes,omitempty"`
	LastThrottledAt  time.Time `json:"last_throttled_at,omitzero"`
	LastExcessAt     time.Time `json:"last_excess_at,omitzero"`
}

// Summary returns the peaks of all names.
func (m *Month) Summary() Summary {
	list := func(kind Kind) []Peak {
		names := m.Names(kind, "")
		all := make([]Peak, len(names))
		for i, name := range names {
			all[i] = m.Of(kind, name).peak()
			all[i].Name = name
		}
		return all
	}
	return Summary{
		Coverage: m.Coverage(), Total: m.Of(Broker, "").peak(),
		Users: list(Users), ClientIDs: list(ClientIDs), Applications: list(Applications),
	}
}

func (t Traffic) peak() Peak {
	p := Peak{LastActiveAt: t.LastActiveAt(), ProduceLimited: t.Limited(model.Produce), FetchLimited: t.Limited(model.Fetch)}
	fill := func(k model.Kind, minute, second *float64, demand *Demand) {
		days := t.days(k)
		*minute, *second, *demand = t.highest(&days, minuteSpan), t.highest(&days, secondSpan), t.demand(&days)
		p.Throttled = p.Throttled || demand.Throttled || len(demand.SkippedDays) > 0
	}
	fill(model.Produce, &p.Produce, &p.ProduceSecond, &p.ProduceDemand)
	fill(model.Fetch, &p.Fetch, &p.FetchSecond, &p.FetchDemand)
	return p
}

// Peak returns the peak of 60 s.
func (t Traffic) Peak(k model.Kind) float64 {
	if t.IsEmpty() {
		return 0
	}
	return t.highest(new(t.days(k)), minuteSpan)
}

func (t Traffic) highest(days *[Days]combined, span int) (rate float64) {
	for i := range days {
		rate = max(rate, t.need(&days[i], span))
	}
	return rate
}

func (t Traffic) demand(days *[Days]combined) (demand Demand) {
	now := t.month.Now.Unix()
	span := max(t.month.spanFor(SuggestedBurst), 0)
	isNew := now-t.since() < int64(shortMeasurement.Seconds())
	if isNew {
		span = secondSpan
	}
	var throttled float64
	for i := range days {
		if d := &days[i]; d.throttled {
			throttled = max(throttled, d.sum[span])
			demand.SkippedDays = append(demand.SkippedDays, time.Unix(oldest(now)+int64(i)*secondsPerDay, 0).UTC().Format(time.DateOnly))
		} else {
			demand.Rate = max(demand.Rate, d.sum[span])
		}
	}
	if demand.Rate == 0 {
		demand = Demand{Rate: throttled, Throttled: len(demand.SkippedDays) > 0}
	}
	demand.Short = isNew && demand.Rate > 0
	return demand
}

// Limited sums the days that are kept. The throttles of several brokers overlap, so the longest stands for all.
func (t Traffic) Limited(k model.Kind) (l Limited) {
	var throttledAt, excessAt uint32
	for _, p := range t.parts {
		d, muted := &p.directions[k], 0.0
		for _, one := range d.limited {
			if _, isKept := position(one.number, dayOf(t.month.Now.Unix())); isKept {
				muted += float64(one.muted)
				l.ExcessBytes += float64(one.excess)
			}
		}
		l.ThrottledSeconds = max(l.ThrottledSeconds, muted)
		throttledAt, excessAt = max(throttledAt, d.throttledAt), max(excessAt, d.excessAt)
	}
	if l.ThrottledSeconds > 0 {
		l.LastThrottledAt = t.month.Time(throttledAt)
	}
	if l.ExcessBytes > 0 {
		l.LastExcessAt = t.month.Time(excessAt)
	}
	return l
}

// LastActiveAt returns the zero time if there was no traffic.
func (t Traffic) LastActiveAt() time.Time {
	var last uint32
	for _, p := range t.parts {
		last = max(last, p.activeAt)
	}
	return t.month.Time(last)
}

// Time converts Unix seconds, of which 0 is no time. The result is not in the future.
func (m *Month) Time(unix uint32) time.Time {
	if unix == 0 {
		return time.Time{}
	}
	return time.Unix(min(int64(unix), m.Now.Unix()), 0).UTC()
}
