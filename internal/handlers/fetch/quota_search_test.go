package handlers

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/partition"
)

func TestOneClientsLookupsDelayNoOther(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *fixture) {
		logs, start := r.backlog(30, 10_000), time.Now()
		seeker := r.connectWithID("flood")
		seeker.lookUp(logs, 3) // 30 s of the limit
		sitOut(seeker.last.Mute)
		for _, id := range []string{"flood", "other"} {
			p := r.connectWithID(id)
			p.lookUp(logs[:1], 3)
			sitOut(p.last.Mute)
		}
		if got, _ := r.fetcher(seeker, "fixed", logs)(); len(got) == 0 || time.Since(start) > 0 {
			t.Errorf("got the records %v after %v, want some at once", got, time.Since(start))
		}
	})
}

func TestLagMonitorIsNeverThrottled(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *fixture) {
		logs, p := r.backlog(4, 20_000), r.connectWithID("flood")
		for i := range int64(10) {
			for timestamp, want := range map[int64]int64{0: 0, 1: 0, partition.MaxTimestamp: 5 + i} {
				if got := p.lookUp(logs, timestamp)[0]; got != want || p.last.Mute != nil {
					t.Fatalf("lookup of %d: got offset %d and a mute of %v, want %d and none", timestamp, got, muteOf(p.last), want)
				}
			}
			r.appendTo(logs[0], 1)
		}
	})
}

func TestNewClientIDsDoNotRaiseTheLookupLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		logs, start := r.backlog(1, 1000), time.Now()
		r.limit(0, 1000)
		for i := range 500 {
			p := r.connectWithID(fmt.Sprint("seeker-", i))
			p.lookUp(logs, 3)
			p.session.End()
		}
		if took := time.Since(start); took < 460*time.Second || took > 500*time.Second {
			t.Errorf("500 s of the limit took %v", took)
		}
	})
}

func TestRemovedLimitEndsTheWaitOfALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		logs, p, start := r.backlog(1, 60_000), r.connect(plainListener), time.Now()
		r.limit(0, 1000)
		time.AfterFunc(5*time.Second, func() { r.limit(0, 0) })
		for range 3 {
			p.lookUp(logs, 3)
			sitOut(p.last.Mute)
		}
		if took := time.Since(start); took != 5*time.Second {
			t.Errorf("the lookups took %v, want 5s", took)
		}
	})
}
