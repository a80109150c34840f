//go:build e2e

package differential

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A mismatch is a field in which the two transcripts differ.
type mismatch struct {
	index        int // in Kafka's transcript
	field        string
	kafka, kaasd observation
}

// kind identifies mismatches that probably have the same cause.
func (m *mismatch) kind() string {
	name, _, _ := strings.Cut(m.field, " ")
	if name == "ErrorCode" || name == "Cause" {
		return fmt.Sprintf("%s: %q in Kafka, %q in kaasd", m.kaasd.api, m.kafka.fields[name], m.kaasd.fields[name])
	}
	return m.kaasd.api + " " + name
}

// values returns the field as Kafka and kaasd reported it.
func (m *mismatch) values() (kafka, kaasd string) {
	return m.kafka.fields[m.field], m.kaasd.fields[m.field]
}

// An outcome is the result of comparing the transcripts of one history.
type outcome struct {
	compared int       // responses
	drops    []string  // which objects were dropped, and why
	mismatch *mismatch // the first that is not intended
}

// A comparison follows two transcripts. It drops the objects whose state has diverged, and
// skips their responses until the end, or until a topic is deleted.
type comparison struct {
	outcome
	cluster bool
	dropped map[object]bool
}

// missing is the api of a response that only the other system has.
const missing = "(missing)"

func compare(kafka, kaasd []observation, cluster bool) outcome {
	c := comparison{cluster: cluster, dropped: map[object]bool{}}
	for index := 0; len(kafka)+len(kaasd) > 0 && c.mismatch == nil; {
		first := slices.MinFunc(slices.Concat(kafka[:min(1, len(kafka))], kaasd[:min(1, len(kaasd))]), byPart)
		want := takePart(&kafka, first)
		got := takePart(&kaasd, first)
		c.comparePart(index, want, got)
		index += len(want)
	}
	return c.outcome
}

func byPart(a, b observation) int {
	return cmp.Or(cmp.Compare(a.step, b.step), cmp.Compare(a.part, b.part))
}

// takePart removes the observations in the same part as first from the start of a transcript.
func takePart(transcript *[]observation, first observation) []observation {
	n := 0
	for n < len(*transcript) && byPart((*transcript)[n], first) == 0 {
		n++
	}
	part := (*transcript)[:n]
	*transcript = (*transcript)[n:]
	return part
}

// comparePart compares one part of a step, which begins at index in Kafka's transcript.
func (c *comparison) comparePart(index int, kafka, kaasd []observation) {
	all := slices.Concat(kafka, kaasd)
	pair := func(i int) *mismatch {
		m := &mismatch{index: index + min(i, len(kafka)), field: "Cause"}
		m.kafka = observation{step: all[0].step, api: missing}
		m.kaasd = m.kafka
		if i < len(kafka) {
			m.kafka = kafka[i]
		}
		if i < len(kaasd) {
			m.kaasd = kaasd[i]
		}
		return m
	}
	aligned := true
	for i := 0; i < max(len(kafka), len(kaasd)) && c.mismatch == nil; i++ {
		m := pair(i)
		aligned = aligned && m.kafka.api == m.kaasd.api
		if aligned && m.kafka.committed != m.kaasd.committed && c.droppedTopic() {
			c.drop(m, "it committed the end of a dropped topic", ofKind(m.kafka.objects, groupObject))
		}
		switch {
		case m.kafka.api == aborted || m.kaasd.api == aborted:
			c.mismatch = m
		case aligned && c.anyDropped(objectsOf(m.kafka, m.kaasd)):
			c.skip(m)
		case aligned:
			c.compareResponse(m)
		case c.anyDropped(objectsOf(all...)):
			c.drop(m, "the sessions sent different requests", objectsOf(all...))
		default:
			c.mismatch = m
		}
	}
}

func (c *comparison) compareResponse(m *mismatch) {
	c.compared++
	m.field = missingRefusal(m)
	if m.field != "" {
		c.mismatch = m
		return
	}
	for _, m.field = range differingFields(m.kafka.fields, m.kaasd.fields) {
		d := explain(m, c.cluster)
		if d == nil {
			c.mismatch = m
			return
		}
		c.drop(m, d.reason, d.diverged(m))
	}
	delete(c.dropped, m.kaasd.deleted)
}

// skip passes over a response that involves a dropped object. The other objects of the
// request diverge too if it had different results, or if it came from a dropped producer,
// whose epoch and transaction it spreads.
func (c *comparison) skip(m *mismatch) {
	objects := objectsOf(m.kafka, m.kaasd)
	if c.anyDropped(ofKind(objects, producerObject)) {
		c.drop(m, "a dropped producer used it", objects)
	}
	m.field = "ErrorCode"
	if kafka, kaasd := m.values(); kafka == kaasd {
		return
	}
	if d := explain(m, c.cluster); d != nil {
		objects = d.diverged(m)
	}
	c.drop(m, "a request about a dropped object had different results", objects)
}

func (c *comparison) drop(m *mismatch, reason string, objects []object) {
	for _, o := range objects {
		if !c.dropped[o] {
			c.dropped[o] = true
			c.drops = append(c.drops, fmt.Sprintf("step %d drops %s %s: %s", m.step(), o.kind, o.name, reason))
		}
	}
}

func (c *comparison) anyDropped(objects []object) bool {
	return slices.ContainsFunc(objects, func(o object) bool { return c.dropped[o] })
}

func (c *comparison) droppedTopic() bool {
	return len(ofKind(slices.Collect(maps.Keys(c.dropped)), topicObject)) > 0
}

func objectsOf(observations ...observation) (objects []object) {
	for _, o := range observations {
		objects = append(objects, o.objects...)
	}
	return objects
}

func ofKind(objects []object, kinds ...objectKind) []object {
	return slices.DeleteFunc(slices.Clone(objects), func(o object) bool { return !slices.Contains(kinds, o.kind) })
}

// differingFields returns only ErrorCode if that differs, because it decides which other
// fields exist.
func differingFields(a, b fields) []string {
	if a["ErrorCode"] != b["ErrorCode"] {
		return []string{"ErrorCode"}
	}
	all := fields{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return a[name] == b[name] })
}

// format prints a history up to a mismatch. Of audits it shows only the mismatch.
func format(h history, kafka []observation, m *mismatch) string {
	var b strings.Builder
	for i, st := range h.steps[:m.step()+1] {
		fmt.Fprintf(&b, "%3d. %s\n", i, st.name)
		for _, o := range kafka[:m.index] {
			if o.step == i && st.action != audit {
				fmt.Fprintf(&b, "       %.250s\n", o)
			}
		}
	}
	return b.String() + "     " + m.String()
}

func (m *mismatch) String() string {
	return fmt.Sprintf("%s differs; facts: %q\n       Kafka: %s\n       kaasd: %s\n       implied: %s",
		m.field, m.kafka.facts, m.kafka, m.kaasd, m.kaasd.implied)
}

func (m *mismatch) step() int { return max(m.kafka.step, m.kaasd.step) }
