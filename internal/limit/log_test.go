package limit

import (
	"fmt"
	"testing"
	"time"
)

type clockedLimiter struct {
	LogLimiter
	t   *testing.T
	now time.Time
}

func (r *clockedLimiter) checkAllow(after time.Duration, group, subject string, suppressed int, ok bool) {
	r.t.Helper()
	r.now = r.now.Add(after)
	if n, got := r.Allow(group, subject, r.now); got != ok || n != suppressed {
		r.t.Errorf("%v %s %s: got %d, %v, want %d, %v", r.now.UTC(), group, subject, n, got, suppressed, ok)
	}
}

func newClockedLimiter(t *testing.T) *clockedLimiter {
	return &clockedLimiter{t: t, now: time.Unix(0, 0)}
}

func TestLogLimiterSuppressesRepeatedSubject(t *testing.T) {
	r := newClockedLimiter(t)
	r.checkAllow(0, "m", "a", 0, true)
	r.checkAllow(time.Second, "m", "a", 0, false)
	r.checkAllow(time.Second, "m", "a", 0, false)
	r.checkAllow(0, "n", "a", 0, true)
	r.checkAllow(time.Second, "m", "b", 2, true)
	r.checkAllow(7*time.Second, "m", "a", 0, true)
	r.checkAllow(0, "m", "b", 0, false)
	r.checkAllow(LogInterval, "m", "b", 1, true)
}

func TestLogLimiterIsolatesNoisyGroup(t *testing.T) {
	r := newClockedLimiter(t)
	const calls = 1000
	logged := 0
	for i := range calls {
		if i%2 == 0 && r.Full("loud", r.now) {
			continue
		}
		if _, ok := r.Allow("loud", fmt.Sprint(i), r.now); ok {
			logged++
		}
	}
	if logged != maxGroupLines {
		t.Errorf("%d lines of one group, want %d", logged, maxGroupLines)
	}
	r.checkAllow(0, "quiet", "a", 0, true)
	if r.Full("quiet", r.now) || r.Full("another", r.now) {
		t.Error("a group is silenced by another")
	}
	r.checkAllow(LogInterval, "loud", "more", calls-maxGroupLines, true)
}

func TestLogLimiterBoundsGroupsAndTotalLines(t *testing.T) {
	r := newClockedLimiter(t)
	r.checkAllow(0, "first", "a", 0, true)
	for i := range 2 * maxGroups {
		r.checkAllow(0, fmt.Sprint(i), "a", 0, i+1 < maxLines)
		r.checkAllow(0, "first", "a", 0, false)
	}
	if len(r.groups) != maxGroups || r.lru.Len() != maxGroups {
		t.Errorf("got %d groups and %d LRU entries, want %d", len(r.groups), r.lru.Len(), maxGroups)
	}
	r.checkAllow(LogInterval, "first", "a", 2*maxGroups, true)
}

func TestLogLimiterExpiresSubjects(t *testing.T) {
	r := newClockedLimiter(t)
	logged := 0
	for range 100_000 {
		r.now = r.now.Add(time.Millisecond)
		if _, ok := r.Allow("m", fmt.Sprint(r.now.UnixNano()), r.now); ok {
			logged++
		}
		g := r.group("m")
		if len(g.lines) != len(g.subjects) || len(g.subjects) > maxGroupLines || cap(g.lines) > 4*maxGroupLines {
			t.Fatalf("unbounded group: %d lines, %d subjects, capacity %d", len(g.lines), len(g.subjects), cap(g.lines))
		}
	}
	if want := 10 * maxGroupLines; logged != want {
		t.Errorf("%d lines in 100 s, want %d", logged, want)
	}
}
