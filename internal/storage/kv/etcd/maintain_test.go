package etcd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// maintain runs Maintain on an etcd that makes one revision per second, and returns a
// function that lets time pass.
func maintain(t *testing.T, m *slowMember, o Maintenance) (run func(time.Duration)) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go newVirtualStore(t, m).Maintain(ctx, o)
	time.Sleep(time.Second / 2)
	return func(d time.Duration) {
		for range d / time.Second {
			m.revision.Add(1)
			time.Sleep(time.Second)
		}
	}
}

func TestCompactionKeepsTheRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var controller atomic.Bool
		m := &slowMember{quota: 100}
		run := maintain(t, m, Maintenance{Retention: 5 * time.Minute, IsController: controller.Load})
		want := func(when string, revision int64) {
			t.Helper()
			if got := m.compacted.Load(); got != revision {
				t.Errorf("%s: got a compaction at revision %d, want %d", when, got, revision)
			}
		}
		run(1000 * time.Second)
		want("on another broker", 0)

		controller.Store(true)
		run(10 * time.Second)
		want("on a new controller", 1010-300)

		m.revision.Store(100)
		run(290 * time.Second)
		want("after a restore", 1010-300)
		run(110 * time.Second)
		want("one retention after a restore", 500-300)

		m.used.Store(40)
		run(10 * time.Second)
		want("while space is short", 510-10)
	})
}

func TestSpaceFollowsTheMembersEverySecond(t *testing.T) {
	for quota, want := range map[int64][]Space{100: {SpaceAmple, SpaceShort, SpaceAmple}, -1: {SpaceUnknown, SpaceUnknown, SpaceUnknown}} {
		synctest.Test(t, func(t *testing.T) {
			m := &slowMember{quota: quota}
			s := newVirtualStore(t, m)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go s.Maintain(ctx, Maintenance{WatchSpace: true})
			time.Sleep(time.Second / 2)
			for i, used := range []int64{50, 51, 10} {
				m.used.Store(used)
				time.Sleep(time.Second)
				if got := s.Space(); got != want[i] {
					t.Errorf("with %d of %d bytes: got %v, want %v", used, quota, got, want[i])
				}
			}
		})
	}
}

func TestCompactionCanBeTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &slowMember{quota: 100}
		m.used.Store(90)
		maintain(t, m, Maintenance{IsController: func() bool { return true }})(10 * time.Minute)
		if got := m.compacted.Load(); got != 0 {
			t.Errorf("got a compaction at revision %d, want none", got)
		}
	})
}

func TestQuotaOfZeroMeansTheDefault(t *testing.T) {
	// A negative quota turns etcd's limit off.
	for reported, want := range map[int64]struct{ quota, used float64 }{0: {2 << 30, 0.75}, 6 << 30: {6 << 30, 0.25}, -1: {}} {
		synctest.Test(t, func(t *testing.T) {
			fake := &slowMember{quota: reported}
			fake.used.Store(3 << 29)
			core, warnings := observer.New(zap.WarnLevel)
			m := &maintainer{Store: newVirtualStore(t, fake), warned: map[string]time.Time{}}
			m.log = zap.New(core)
			used := m.checkSpace(t.Context())
			quota := testutil.ToFloat64(m.metrics.quota.WithLabelValues(m.members[0].url))
			if used != want.used || quota != want.quota || (warnings.Len() > 0) != (want.used > warningShare) {
				t.Errorf("quota %d: got %v of %v and %d warnings, want %+v", reported, used, quota, warnings.Len(), want)
			}
		})
	}
}

func TestReadPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hunter2")
	if _, err := ReadPassword(path); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a missing file: got %v, want an error without its name", err)
	}
	for content, want := range map[string]string{"a": "a", " a b \n": " a b ", "\ufeffa\r\n": "a", "\n": "", "user\nhunter2\n": ""} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadPassword(path); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q and %v, want %q", content, got, err, want)
		}
	}
}
