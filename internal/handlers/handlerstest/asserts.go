package handlerstest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/limit"
)

// deepSize returns the bytes that v refers to. It excludes strings, which responses
// share with the metadata.
func deepSize(v reflect.Value) (bytes int) {
	switch v.Kind() {
	case reflect.Slice:
		bytes = v.Len() * int(v.Type().Elem().Size())
		for i := range v.Len() {
			bytes += deepSize(v.Index(i))
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			bytes += deepSize(field)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			bytes = int(v.Type().Elem().Size()) + deepSize(v.Elem())
		}
	}
	return bytes
}

// WantEstimate checks that the memory reserved for a response is close to what its items take.
func WantEstimate(t *testing.T, items any, reserved int) {
	t.Helper()
	if takes := deepSize(reflect.ValueOf(items)); takes > reserved*3/2 || takes < reserved/4 {
		t.Errorf("reserved %d bytes, used %d", reserved, takes)
	}
}

// TakeAuditLog returns the audit lines since the last call, with their fields as JSON.
func (r *Fixture) TakeAuditLog() string {
	var all strings.Builder
	for _, line := range r.Lines.TakeAll() {
		if line.LoggerName != "audit" {
			continue
		}
		fields, err := json.Marshal(line.ContextMap())
		if err != nil {
			r.T.Fatal(err)
		}
		fmt.Fprintf(&all, "%s %s\n", line.Message, fields)
	}
	return all.String()
}

// IsFree reports whether a semaphore has a free slot.
func IsFree(s limit.Semaphore) bool {
	if !s.TryAcquire(1) {
		return false
	}
	s.Release(1)
	return true
}

// Deref returns *s, or "(null)".
func Deref(s *string) string {
	if s == nil {
		return "(null)"
	}
	return *s
}

// WantDuration checks that f takes exactly want, which needs virtual time.
func WantDuration(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	start := time.Now()
	f()
	if got := time.Since(start); got != want {
		t.Errorf("the request took %v, want %v", got, want)
	}
}

// About reports whether two durations differ by at most a millisecond.
func About(got, want time.Duration) bool { return (got - want).Abs() <= time.Millisecond }

// WantStart checks that got begins with want, after ExpandKey.
func WantStart(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, ExpandKey(want)) {
		t.Errorf("%s: got %q, want it to begin with %q", what, got, ExpandKey(want))
	}
}

// WantList compares got with want. A nil list equals an empty one.
func WantList[T any](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if diff := cmp.Diff(append([]T{}, want...), append([]T{}, got...)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// Near reports whether two durations differ by at most a microsecond.
func Near(a, b time.Duration) bool { return (a - b).Abs() <= time.Microsecond }

// Metric returns the value of a series, the sample count of a histogram, or -1 if the
// series does not exist.
func (r *Fixture) Metric(name string, labels ...string) float64 {
	r.T.Helper()
	families, err := r.Registry.Gather()
	if err != nil {
		r.T.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			var have []string
			for _, l := range m.GetLabel() {
				have = append(have, l.GetName()+"="+l.GetValue())
			}
			if !slices.Equal(have, labels) {
				continue
			}
			if h := m.GetHistogram(); h != nil {
				return float64(h.GetSampleCount())
			}
			return m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return -1
}
