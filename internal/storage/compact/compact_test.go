package compact

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
)

// Passes are tested on real logs in package segment.

func TestKeyMapMatchesReference(t *testing.T) {
	const base, keys, capacity = 1 << 40, 2000, 900
	m, newest, rng := newKeyMap(base, 2*base, 1000*slotBytes, 0.9), map[int]int64{}, rand.New(rand.NewPCG(1, 2))
	if m.put(nil, base+1<<32) {
		t.Error("accepted an offset that does not fit a slot")
	}
	for offset := int64(base); offset < base+5000; offset++ {
		key := rng.IntN(keys)
		fits := newest[key] > 0 || len(newest) < capacity
		if got := m.put(fmt.Append(nil, key), offset); got != fits {
			t.Fatalf("put with %d keys = %v, want %v", len(newest), got, fits)
		}
		if fits {
			newest[key] = offset
		}
	}
	for key := range keys {
		if k, offset := fmt.Append(nil, key), newest[key]; m.superseded(k, offset) || m.superseded(k, offset-1) != (offset > 0) {
			t.Errorf("key %d does not map to offset %d", key, offset)
		}
	}
}

func TestPlan(t *testing.T) {
	s := State{Segments: []Segment{{Next: 10, Size: 40}, {Base: 10, Next: 20, Size: 10}, {Base: 20, Next: 30, Size: 50}}}
	s.Config.Compaction.MinDirtyRatio = 0.5
	for name, tt := range map[string]struct {
		progress Progress
		want     plan
	}{
		"never cleaned":   {Progress{}, plan{due: true, to: 30, ratio: 1}},
		"above the ratio": {Progress{10, 10, record.NoHorizon}, plan{due: true, from: 10, to: 30, ratio: 0.6}},
		"at the ratio":    {Progress{20, 20, 1001}, plan{from: 20, to: 20, ratio: 0.5}},
		"horizon passed":  {Progress{20, 20, 1000}, plan{due: true, from: 20, to: 20, ratio: 0.5}},
		"map was full":    {Progress{25, 30, record.NoHorizon}, plan{due: true, from: 25, to: 30, ratio: 0.5}},
	} {
		s.Progress = tt.progress
		if got := s.plan(time.UnixMilli(1000)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestGroupsFitRelativeOffsets(t *testing.T) {
	s := State{Segments: []Segment{{Next: 5}, {Base: 5, Next: 10}, {Base: 10, Next: 1<<31 + 1}}}
	if got := s.groups(11); len(got) != 2 || len(got[0]) != 2 {
		t.Errorf("got %v, want groups of two and one", got)
	}
}

func TestThreadsShareMemoryBudget(t *testing.T) {
	o := Options{Threads: 4, KeyMapBytes: 1 << 40, BufferBytes: 1 << 30, MemoryBytes: 8 << 20}
	if keyMap, buffer := o.perThread(); 4*(keyMap+2*buffer) != o.MemoryBytes {
		t.Errorf("each thread gets %d + 2 * %d bytes, want a quarter of %d", keyMap, buffer, o.MemoryBytes)
	}
}

func TestThrottleFollowsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit throttle
		limit.setRate(1000)
		time.AfterFunc(time.Minute, func() { limit.setRate(math.MaxFloat64) })
		began := time.Now()
		for _, step := range []struct {
			bytes int
			want  time.Duration
		}{{5000, 5 * time.Second}, {1 << 30, time.Minute}, {1 << 30, time.Minute}} {
			if err := limit.wait(t.Context(), step.bytes); err != nil || time.Since(began).Round(time.Second) != step.want {
				t.Errorf("waited until %v (error %v), want %v", time.Since(began), err, step.want)
			}
		}
	})
}

// A log gets a segment, a pass and a retention check every minute.
func TestJoinedSegmentsExpireInTimeAndStayFew(t *testing.T) {
	const day = 24 * time.Hour
	for name, tt := range map[string]struct {
		retention, segment, scatter, maxAge time.Duration
		maxSegments                         int
	}{
		"no retention":         {-1, time.Minute, 0, 10 * day, 1},
		"long segments":        {day, 7 * day, 0, 8*day + day/32, 2},
		"short segments":       {day, time.Minute, 0, day + day/32, 34},
		"scattered timestamps": {day, time.Hour, 30 * day, day + day/32, 34},
	} {
		var s State
		s.Config.SegmentBytes = 1 << 30
		s.Config.RetentionAge, s.Config.SegmentAge = tt.retention, tt.segment
		for minute := range int64(10 * day / time.Minute) {
			now := 1e12 + minute*60_000
			added := Segment{Base: minute, Next: minute + 1, FirstTimestamp: now - tt.scatter.Milliseconds(), MaxTimestamp: now}
			s.Segments = append(s.Segments, added)
			var kept []Segment
			for _, group := range s.groups(added.Next) {
				joined, last := group[0], group[len(group)-1]
				joined.Next, joined.MaxTimestamp = last.Next, last.MaxTimestamp
				if tt.retention < 0 || now-joined.MaxTimestamp <= tt.retention.Milliseconds() {
					kept = append(kept, joined)
				}
			}
			s.Segments = kept
			if age := time.Duration(minute-kept[0].Base) * time.Minute; age > tt.maxAge || len(kept) > tt.maxSegments {
				t.Fatalf("%s: got %d segments and the age %v, want at most %d and %v", name, len(kept), age, tt.maxSegments, tt.maxAge)
			}
		}
	}
}
