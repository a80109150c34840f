//go:build e2e

package differential

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The functions in this file recognize Kafka's value in a difference, or state kaasd's. The
// empty string is a missing field, or no error.

func oneOf(values ...string) func(*mismatch) bool {
	return func(m *mismatch) bool { return slices.Contains(values, m.kafka.fields[m.field]) }
}

func present(m *mismatch) bool    { return m.kafka.fields[m.field] != "" }
func setOnTopic(m *mismatch) bool { return isTopicConfig(m.kafka.fields[m.field]) }

func lower(m *mismatch) bool {
	kafka, kaasd := m.values()
	return number(kafka) < number(kaasd)
}

func higher(m *mismatch) bool {
	kafka, kaasd := m.values()
	return number(kafka) > number(kaasd)
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // a missing field is 0
	return n
}

// listsMore compares two lists of partitions, such as "[0 1]".
func listsMore(m *mismatch) bool {
	kafka, kaasd := m.values()
	items := func(list string) []string { return strings.Fields(strings.Trim(list, "[]")) }
	return !slices.ContainsFunc(items(kaasd), func(p string) bool { return !slices.Contains(items(kafka), p) })
}

// eitherFoundRemovable reports whether a lookup by time ended at a marker that the other
// system may have removed.
func eitherFoundRemovable(m *mismatch) bool {
	return slices.Contains(m.kafka.facts, foundRemovable) || slices.Contains(m.kaasd.facts, foundRemovable)
}

const noSequence = "sequence -1,"

func withoutSequence(m *mismatch) bool { return strings.Contains(m.kafka.fields[m.field], noSequence) }

func lostOnlyMarker(m *mismatch) bool { return !present(m) && strings.Contains(implied(m), noSequence) }

func lostOpenTransaction(m *mismatch) bool {
	forgotten := !present(m) || withoutSequence(m)
	return forgotten && !strings.HasSuffix(implied(m), "transaction -1)")
}

// earlierTimestamp compares two producers whose last batches have generated timestamps.
func earlierTimestamp(m *mismatch) bool {
	kafka, kaasd := m.values()
	inKafka, ok := strings.CutPrefix(producerPart(kafka, timePart), "time t")
	return ok && number(inKafka) < number(strings.TrimPrefix(producerPart(kaasd, timePart), "time t"))
}

func producerPart(producer string, part int) string {
	if parts := strings.Split(producer, ", "); part < len(parts) {
		return parts[part]
	}
	return unknown
}

// unknown equals no value of a field.
const unknown = "(not implied)"

func (o observation) impliedValue(field string) string {
	if value, ok := o.implied[field]; ok {
		return value
	}
	return unknown
}

func is(value string) func(*mismatch) string { return func(*mismatch) string { return value } }

func implied(m *mismatch) string { return m.kaasd.impliedValue(m.field) }

// impliedAmong is implied for a difference that covers only some values.
func impliedAmong(values ...string) func(*mismatch) string {
	return func(m *mismatch) string {
		if slices.Contains(values, implied(m)) {
			return implied(m)
		}
		return unknown
	}
}

func logStartOffset(m *mismatch) string { return m.kafka.fields["LogStartOffset"] }

func withoutOneMarker(m *mismatch) string { return fmt.Sprint(number(m.kafka.fields[m.field]) - 1) }

// keeps returns Kafka's producer with one part as it was before the restart.
func keeps(part int) func(*mismatch) string {
	return func(m *mismatch) string {
		kafka, _ := m.values()
		return strings.Replace(kafka, producerPart(kafka, part), producerPart(implied(m), part), 1)
	}
}

// betweenEpochs returns the nearest possible end of an epoch. There are several only if
// records were removed before a session read them.
func betweenEpochs(m *mismatch) string {
	_, kaasd := m.values()
	lowest := number(m.kaasd.implied["LowestEndOffset"])
	highest := number(m.kaasd.implied["HighestEndOffset"])
	return fmt.Sprint(min(max(number(kaasd), lowest), highest))
}
