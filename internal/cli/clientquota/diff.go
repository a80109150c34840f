package clientquota

import (
	"maps"
	"slices"

	"kaasd/internal/quota/report"
)

// Values maps Kafka's quota key names to limits.
type Values map[string]float64

// Get returns the limit for key, or nil if there is none.
func (v Values) Get(key string) *float64 {
	if limit, ok := v[key]; ok {
		return &limit
	}
	return nil
}

// Quota holds the limits of one entity.
type Quota struct {
	Entity Entity `json:"entity"`
	Values Values `json:"values"`
}

// Change is the change of one limit. A nil value means no limit.
type Change struct {
	Key string   `json:"key"`
	Old *float64 `json:"old"`
	New *float64 `json:"new"`
}

// Alteration holds the changes to one entity.
type Alteration struct {
	Entity  Entity   `json:"entity"`
	Changes []Change `json:"changes"`
}

// Keys returns the keys that the changes name.
func (a Alteration) Keys() []string {
	return report.Each(a.Changes, func(c Change) string { return c.Key })
}

// With returns a with a further change.
func (a Alteration) With(c Change) Alteration {
	a.Changes = append(slices.Clip(a.Changes), c)
	return a
}

// SetKeys returns the keys that get a value.
func (a Alteration) SetKeys() (keys []string) {
	for _, c := range a.Changes {
		if c.New != nil {
			keys = append(keys, c.Key)
		}
	}
	return keys
}

// Diff returns, in display order, the alterations that apply desired on top of
// current. If replace is set, they also remove every limit that desired lacks.
func Diff(current, desired []Quota, replace bool) []Alteration {
	remaining := map[string]Values{}
	for _, q := range current {
		remaining[q.Entity.ID()] = q.Values
	}
	var alterations []Alteration
	add := func(e Entity, values Values) {
		if changes := diffValues(remaining[e.ID()], values, replace); len(changes) > 0 {
			alterations = append(alterations, Alteration{e, changes})
		}
		delete(remaining, e.ID())
	}
	for _, q := range desired {
		add(q.Entity, q.Values)
	}
	for _, q := range current {
		add(q.Entity, nil)
	}
	slices.SortStableFunc(alterations, func(x, y Alteration) int { return x.Entity.Compare(y.Entity) })
	return alterations
}

// Outcome returns what became of each requested change, followed by the changes
// to other keys.
func (a Alteration) Outcome(before, after Values) Alteration {
	outcome := Alteration{Entity: a.Entity, Changes: []Change{}}
	for _, c := range slices.Concat(a.Changes, diffValues(before, after, true)) {
		if !slices.ContainsFunc(outcome.Changes, func(other Change) bool { return other.Key == c.Key }) {
			outcome.Changes = append(outcome.Changes, Change{c.Key, before.Get(c.Key), after.Get(c.Key)})
		}
	}
	return outcome
}

func diffValues(current, desired Values, replace bool) []Change {
	union := Values{}
	maps.Copy(union, current)
	maps.Copy(union, desired)
	var changes []Change
	for _, key := range slices.SortedFunc(maps.Keys(union), CompareKeys) {
		c := Change{key, current.Get(key), desired.Get(key)}
		if c.New == nil && replace || c.New != nil && (c.Old == nil || *c.Old != *c.New) {
			changes = append(changes, c)
		}
	}
	return changes
}

// Apply returns a copy of values with the changes.
func (a Alteration) Apply(values Values) Values {
	after := Values{}
	maps.Copy(after, values)
	for _, c := range a.Changes {
		if c.New != nil {
			after[c.Key] = *c.New
		} else {
			delete(after, c.Key)
		}
	}
	return after
}
