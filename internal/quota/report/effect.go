package report

import (
	"maps"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
)

// Draft is a set of changes whose effects are asked for. It has no secret.
type Draft struct {
	Users     map[string]DraftUser `json:"users,omitempty"`
	AllUsers  bool                 `json:"all_users,omitempty"` // Users is the whole credentials file
	Overrides []DraftOverride      `json:"overrides,omitempty"` // in order
}

// Selection returns the peaks that the forecasts of the draft need.
func (d Draft) Selection() peaks.Selection {
	s := SelectionOf(Each(d.Overrides, func(o DraftOverride) kafka.Entity { return o.Entity.Entity() })...)
	s.Users = slices.AppendSeq(s.Users, maps.Keys(d.Users))
	s.AllClientIDs = s.AllClientIDs || len(s.Users) > 0 // a user's default can be for each client ID
	return s
}

// DraftUser is the whole object "quotas" of a user in the credentials file.
type DraftUser struct {
	Quotas       map[string]float64 `json:"quotas,omitempty"` // by Kafka's key
	Observe      bool               `json:"observe,omitempty"`
	BurstSeconds float64            `json:"burst_seconds,omitempty"`
}

// DraftOverride is an entry of AlterClientQuotas.
type DraftOverride struct {
	Entity EntityName         `json:"entity"`
	Set    map[string]float64 `json:"set,omitempty"`
	Remove []string           `json:"remove,omitempty"`
}

// Ops returns the operations of the entry.
func (o DraftOverride) Ops() (ops []model.Op) {
	for _, v := range model.Limits(o.Set).Values() {
		ops = append(ops, model.Op{Key: v.Key, Value: v.Value})
	}
	for _, key := range o.Remove {
		ops = append(ops, model.Op{Key: key, Remove: true})
	}
	return ops
}

// Effect is what a change does to all clients of an entity.
type Effect struct {
	Entity EntityName    `json:"entity"`
	Level  string        `json:"level"`
	Quotas []QuotaEffect `json:"quotas"` // the keys that have any value
}

// QuotaEffect is one key of an Effect.
type QuotaEffect struct {
	Before Resolution `json:"before"`
	After  Resolution `json:"after"`

	// Of the byte rates in After:
	Forecast         *peaks.Forecast `json:"forecast,omitempty"`
	ObservedForecast *peaks.Forecast `json:"observed_forecast,omitempty"`
}

// IsOwn reports whether a value is set on the entity itself.
func (e Effect) IsOwn(v Value) bool {
	hasSamePrefix := e.Entity.ClientIDPrefix == nil || *e.Entity.ClientIDPrefix == v.ClientIDPrefix
	return v.Level == e.Level && hasSamePrefix
}

// Since returns the effect of replacing an earlier draft of the same entity with that of e.
func (e Effect) Since(earlier Effect) Effect {
	e.Quotas = slices.Clone(e.Quotas)
	for i := range e.Quotas {
		e.Quotas[i].Before = Resolution{Quota: e.Quotas[i].After.Quota}
	}
	for _, q := range earlier.Quotas {
		i := slices.IndexFunc(e.Quotas, func(other QuotaEffect) bool { return other.After.Quota == q.After.Quota })
		if i < 0 {
			i = len(e.Quotas)
			e.Quotas = append(e.Quotas, QuotaEffect{After: Resolution{Quota: q.After.Quota}})
		}
		e.Quotas[i].Before = q.After
	}
	return e
}
