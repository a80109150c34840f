package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func newClusteredCall() *call {
	h := &Handlers{log: zap.NewNop()}
	h.RemoteStore = struct{ RemoteStore }{}
	return &call{session: &session{h: h}}
}

func TestForEachOverlapsWaitsAndCountsThemOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, start, seen := newClusteredCall(), time.Now(), map[int]bool{}
		c.forEach(3*maxOverlap, func(i int) {
			c.awaitCommit(func() { time.Sleep(time.Second) })
			seen[i] = true
		})
		if took := time.Since(start); len(seen) != 3*maxOverlap || took != 3*time.Second || c.committing != took {
			t.Errorf("got %d items in %v with %v of waiting, want %d in 3s of waiting", len(seen), took, c.committing, 3*maxOverlap)
		}
	})
}

func TestReadsOverlapOnlyInACluster(t *testing.T) {
	for c, want := range map[*call]time.Duration{newClusteredCall(): time.Second, {session: &session{h: new(Handlers)}}: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			c.forEachRead(3, func(int) { c.yield(func() { time.Sleep(time.Second) }) })
			if got := time.Since(start); got != want {
				t.Errorf("got %v for three reads of a second, want %v", got, want)
			}
		})
	}
}

func TestForEachPanicsOnTheRequestGoroutine(t *testing.T) {
	defer func() {
		if got := recover(); got != "bug" {
			t.Errorf("recovered %v, want bug", got)
		}
	}()
	c := newClusteredCall()
	c.forEach(3, func(int) { c.yield(func() { panic("bug") }) })
}
