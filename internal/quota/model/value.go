package model

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
)

// Limits maps quota keys to their values for one entity.
type Limits map[string]float64

func (l Limits) keys() []string { return slices.Sorted(maps.Keys(l)) }

// CheckOps returns the first error in ops. It checks each key before its value.
func (m *Model) CheckOps(entity kafka.Entity, ops []Op) *kafka.Error {
	seen := map[string]bool{}
	for _, op := range ops {
		k, known := m.Key(op.Key)
		known = known && k.ForIP == entity.IP.Present
		switch {
		case !known && !(op.Remove && m.removeUnknown):
			return kafka.Errorf(m.unknownKey, "%s; valid keys for %s: %s", m.explainBadKey(op.Key), m.entityClass(entity), m.keyNames(entity))
		case seen[op.Key]:
			return kafka.Errorf(kafka.InvalidRequest, "duplicate quota key %s: an entry may name a key once", op.Key)
		}
		seen[op.Key] = true
		if op.Remove {
			continue
		}
		if err := k.Check(op.Value); err != nil {
			return err
		}
	}
	return nil
}

// explainBadKey names the entity type or model that supports a key, if any does.
func (m *Model) explainBadKey(name string) string {
	k, known := m.Key(name)
	switch {
	case known && k.ForIP:
		return fmt.Sprintf("quota key %q applies only to IP addresses", name)
	case known:
		return fmt.Sprintf("quota key %q applies only to users and client IDs", name)
	}
	kafkaModel := Kafka(DefaultWindows())
	if _, known := kafkaModel.Key(name); known && m.alternative != "" {
		return fmt.Sprintf("unknown quota key %q (requires %s)", name, m.alternative)
	}
	return fmt.Sprintf("unknown quota key %q", name)
}

// entityClass names the entities that have the same keys as entity.
func (m *Model) entityClass(entity kafka.Entity) string {
	switch {
	case entity.IP.Present:
		return "IP addresses"
	case m.usersOnly:
		return "users"
	}
	return "users and client IDs"
}

// keyNames lists the keys that are valid for entity.
func (m *Model) keyNames(entity kafka.Entity) string {
	var names []string
	for _, k := range m.Keys {
		if k.ForIP == entity.IP.Present {
			names = append(names, k.Name)
		}
	}
	return strings.Join(names, ", ")
}

// maxFraction is the fraction that Kafka tolerates in an integer value.
const maxFraction = 1e-6

// Check validates a value. As in Kafka, the fraction is the remainder and not the
// distance to the nearest integer.
func (k *Key) Check(v float64) *kafka.Error {
	switch {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return k.invalid(v, "it must be a finite number")
	case v <= 0:
		return k.invalid(v, "it must be above zero")
	case k.maxValue > 0 && v > k.maxValue:
		return k.invalid(v, fmt.Sprintf("it is too large for a %d-bit integer", int(math.Round(math.Log2(k.maxValue)))+1))
	case k.integral && math.Mod(v, 1) > maxFraction:
		return k.invalid(v, "it may not have a fraction")
	case k.integral && math.Round(v) == 0:
		return k.invalid(v, "it must be at least one")
	}
	return nil
}

func (k *Key) invalid(v float64, why string) *kafka.Error {
	return kafka.Errorf(kafka.InvalidRequest, "invalid quota %s=%s: %s", k.Name, strconv.FormatFloat(v, 'g', -1, 64), why)
}

// Op sets or removes one quota key. A removal ignores Value.
type Op struct {
	Key    string
	Value  float64
	Remove bool
}

// Value is a quota key and its value.
type Value struct {
	Key   string
	Value float64
}

// Values returns the limits sorted by key.
func (l Limits) Values() []Value {
	values := make([]Value, 0, len(l))
	for _, k := range l.keys() {
		values = append(values, Value{Key: k, Value: l[k]})
	}
	return values
}

// CheckQuota returns an error unless the model accepts a base quota. It is a
// policy.QuotaChecker.
func (m Model) CheckQuota(entity kafka.Entity, key string, value float64) error {
	_, err := m.ParseEntity(ComponentsOf(entity))
	if err == nil {
		err = m.CheckOps(entity, []Op{{Key: key, Value: value}})
	}
	if err != nil {
		return errors.New(err.Message)
	}
	if _, ok := ParseAddress(entity.IP.Name); IsNamed(entity.IP) && !ok {
		return fmt.Errorf("%q is not an IP address", entity.IP.Name)
	}
	return nil
}
