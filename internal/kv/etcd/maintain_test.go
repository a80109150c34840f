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
		m := &slowMember{}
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

func TestCompactionCanBeTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &slowMember{}
		m.used.Store(90)
		maintain(t, m, Maintenance{IsController: func() bool { return true }})(10 * time.Minute)
		if got := m.compacted.Load(); got != 0 {
			t.Errorf("got a compaction at revision %d, want none", got)
		}
	})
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
