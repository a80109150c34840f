package group

import (
	"slices"
	"testing"
	"time"

	"kaasd/internal/metric/series"
)

func newSample(name string, members int, lag int64, lastCommit time.Time) sample {
	s := sample{label: name, Name: name, Topics: []TopicLag{{Topic: "t", Lag: lag}}, LastCommit: lastCommit.UnixMilli()}
	s.Members = members
	return s
}

func TestLaggingGroupsGetSeriesFirst(t *testing.T) {
	now := time.Now()
	samples := []sample{
		newSample("idle", 0, 0, now),
		newSample("abandoned", 0, 1e9, now.Add(-2*abandonedAfter)),
		newSample("caught-up", 1, 0, now),
		newSample("crashed", 0, 9, now.Add(-time.Hour)),
		newSample("busy", 1, 5, now),
		newSample("stuck", 1, 1000, now.Add(-2*abandonedAfter)),
	}
	samples = (&Metrics{maxSeries: 5}).assignSlots(samples, now)
	var got []string
	for _, s := range samples {
		got = append(got, s.label)
	}
	if want := []string{"stuck", "busy", "crashed", "caught-up", "abandoned", "_other"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestGroupKeepsItsSeriesWhileLagFluctuates(t *testing.T) {
	m, now := &Metrics{maxSeries: 1}, time.Now()
	for _, step := range []struct {
		wait       time.Duration
		lagA, lagB int64
		want       string
	}{
		{0, 0, 10, "b"},
		{time.Minute, 20, 0, "b"},
		{time.Minute, 100, 10, "a"},
		{series.Hold, 0, 1, "b"},
		{series.Hold, 0, 0, "b"},
	} {
		now = now.Add(step.wait)
		samples := []sample{newSample("a", 1, step.lagA, now), newSample("b", 1, step.lagB, now)}
		if samples = m.assignSlots(samples, now); samples[0].label != step.want {
			t.Errorf("%+v: got %s", step, samples[0].label)
		}
	}
}
