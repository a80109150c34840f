package metadata

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
)

func TestGroupConfigBoundsAndBudget(t *testing.T) {
	log := &memoryLog{}
	s := openLog(t, log, Options{GroupConfigBudget: 1500, Properties: map[string]string{"group.consumer.min.session.timeout.ms": "1000"}})
	for _, tt := range []struct {
		group, timeout string
		want           kafka.Code
	}{
		{"a", "999", kafka.InvalidConfig},
		{"a", "60001", kafka.InvalidConfig},
		{"a", "5000", kafka.InvalidConfig}, // the heartbeat interval
		{"a", "6000", kafka.NoError},
		{"b", "6000", kafka.PolicyViolation},
		{"a", "7000", kafka.NoError},
	} {
		_, err := s.Commit(t.Context(), GroupConfigsSet{Group: tt.group, Configs: map[string]string{"consumer.session.timeout.ms": tt.timeout}})
		if kafka.CodeOf(err) != tt.want {
			t.Errorf("%s=%s: got %v, want %v", tt.group, tt.timeout, err, tt.want)
		}
	}
	stricter := openLog(t, log, Options{Properties: map[string]string{"group.consumer.min.session.timeout.ms": "9000"}})
	for store, want := range map[*Store]time.Duration{s: 7 * time.Second, stricter: 9 * time.Second} {
		if got := store.Image().GroupConfig("a").Consumer.SessionTimeout; got != want {
			t.Errorf("session timeout: got %v, want %v", got, want)
		}
	}
	if CheckGroupProperties(map[string]string{"group.streams.session.timeout.ms": "5000"}) == nil {
		t.Error("a default session timeout of one heartbeat interval is accepted")
	}
}

func FuzzParseOffsetReset(f *testing.F) {
	const invalid = -1
	known := map[string]time.Duration{"earliest": 0, "by_duration:P1DT2H3M4.5S": 26*time.Hour + 184500*time.Millisecond, "by_duration:pt1m": time.Minute,
		"": invalid, "none": invalid, "by_duration:P": invalid, "by_duration:P1DT": invalid, "by_duration:-PT1S": invalid}
	for value := range known {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		got, err := parseOffsetReset(value)
		if got.Duration < 0 {
			t.Errorf("%q: negative duration %v", value, got.Duration)
		}
		if want, ok := known[value]; ok && ((err != nil) != (want == invalid) || got.Duration != max(want, 0)) {
			t.Errorf("%q: got %v, %v; want %v", value, got, err, want)
		}
	})
}
