package quota

import (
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

// checkOps returns the first error in ops. It checks each key before its value.
func (m *Model) checkOps(entity kafka.Entity, ops []Op) *kafka.Error {
	seen := map[string]bool{}
	for _, op := range ops {
		k, known := m.key(op.Key)
		known = known && k.forIP == entity.IP.Present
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
		if err := k.check(op.Value); err != nil {
			return err
		}
	}
	return nil
}

// explainBadKey names the entity type or model that supports a key, if any does.
func (m *Model) explainBadKey(name string) string {
	k, known := m.key(name)
	switch {
	case known && k.forIP:
		return fmt.Sprintf("quota key %q applies only to IP addresses", name)
	case known:
		return fmt.Sprintf("quota key %q applies only to users and client IDs", name)
	}
	kafkaModel := KafkaModel(DefaultWindows())
	if _, known := kafkaModel.key(name); known && m.alternative != "" {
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
	for _, k := range m.keys {
		if k.forIP == entity.IP.Present {
			names = append(names, k.name)
		}
	}
	return strings.Join(names, ", ")
}

// maxFraction is the fraction that Kafka tolerates in an integer value.
const maxFraction = 1e-6

// check validates a value. As in Kafka, the fraction is the remainder and not the
// distance to the nearest integer.
func (k *key) check(v float64) *kafka.Error {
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

func (k *key) invalid(v float64, why string) *kafka.Error {
	return kafka.Errorf(kafka.InvalidRequest, "invalid quota %s=%s: %s", k.name, strconv.FormatFloat(v, 'g', -1, 64), why)
}
