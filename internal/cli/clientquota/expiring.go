package clientquota

import (
	"maps"
	"slices"
	"time"
)

// Expiring is a value of kaasd quota set --for.
type Expiring struct {
	Key   string    `json:"key"`
	Value float64   `json:"value"`
	End   time.Time `json:"end"`
	SetBy string    `json:"set_by,omitempty"` // empty if the caller may not see that user
}

// Layers is the quotas of an entity, with its expiring values apart from those beneath them.
type Layers struct {
	Entity   Entity
	Lasting  Values
	Expiring []Expiring
}

// Effective returns the values that apply now.
func (l Layers) Effective() Values {
	values := Values{}
	maps.Copy(values, l.Lasting)
	for _, x := range l.Expiring {
		values[x.Key] = x.Value
	}
	return values
}

// Expires reports whether a key has an expiring value.
func (l Layers) Expires(key string) bool {
	return slices.ContainsFunc(l.Expiring, func(x Expiring) bool { return x.Key == key })
}

// Lasting returns the quotas that remain when all expiring values have ended.
func Lasting(all []Layers) (quotas []Quota) {
	for _, l := range all {
		if len(l.Lasting) > 0 {
			quotas = append(quotas, Quota{l.Entity, l.Lasting})
		}
	}
	return quotas
}

// LayersOf returns the element of all for an entity, or one without values.
func LayersOf(all []Layers, e Entity) Layers {
	id := e.ID()
	if i := slices.IndexFunc(all, func(l Layers) bool { return l.Entity.ID() == id }); i >= 0 {
		return all[i]
	}
	return Layers{Entity: e}
}
