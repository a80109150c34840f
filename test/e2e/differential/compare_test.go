//go:build e2e

package differential

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A mismatch is a field in which the two transcripts differ.
type mismatch struct {
	index        int // in the transcripts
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

// An outcome is the result of comparing the transcripts of one history.
type outcome struct {
	compared int // responses
	intended []*difference
	mismatch *mismatch // the first that is not intended
}

func compare(kafka, kaasd []observation, cluster bool) (o outcome) {
	ended := observation{step: -1, api: "(end)"}
	kafka = append(slices.Clip(kafka), ended)
	kaasd = append(slices.Clip(kaasd), ended)
	for i := 0; kafka[i].api != ended.api || kaasd[i].api != ended.api; i++ {
		want, got := kafka[i], kaasd[i]
		if want.api != got.api || want.step != got.step || got.api == aborted {
			m := &mismatch{i, "Cause", want, got}
			if d := explain(m, cluster); d != nil && want.step == got.step {
				o.intended = append(o.intended, d)
			} else {
				o.mismatch = m
			}
			return o
		}
		o.compared++
		for _, field := range differingFields(want.fields, got.fields) {
			m := &mismatch{i, field, want, got}
			d := explain(m, cluster)
			if d == nil {
				o.mismatch = m
				return o
			}
			o.intended = append(o.intended, d)
			if d.diverges {
				return o
			}
		}
	}
	return o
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
	return fmt.Sprintf("%s differs; facts: %q\n       Kafka: %s\n       kaasd: %s", m.field, m.kafka.facts, m.kafka, m.kaasd)
}

func (m *mismatch) step() int { return max(m.kafka.step, m.kaasd.step) }
