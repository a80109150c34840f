package fetch_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/partition"
)

func TestOneClientsLookupsDelayNoOther(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *Fixture) {
		logs, start := backlog(r, 30, 10_000), time.Now()
		seeker := r.ConnectWithID("flood")
		lookUp(seeker, logs, 3) // 30 s of the limit
		SitOut(seeker.Last.Mute)
		for _, id := range []string{"flood", "other"} {
			p := r.ConnectWithID(id)
			lookUp(p, logs[:1], 3)
			SitOut(p.Last.Mute)
		}
		if got, _ := fetcher(r, seeker, "fixed", logs)(); len(got) == 0 || time.Since(start) > 0 {
			t.Errorf("got the records %v after %v, want some at once", got, time.Since(start))
		}
	})
}

func TestLagMonitorIsNeverThrottled(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *Fixture) {
		logs, p := backlog(r, 4, 20_000), r.ConnectWithID("flood")
		for i := range int64(10) {
			for timestamp, want := range map[int64]int64{0: 0, 1: 0, partition.MaxTimestamp: 5 + i} {
				if got := lookUp(p, logs, timestamp)[0]; got != want || p.Last.Mute != nil {
					t.Fatalf("lookup of %d: got offset %d and a mute of %v, want %d and none", timestamp, got, MuteOf(p.Last), want)
				}
			}
			r.AppendTo(logs[0], 1)
		}
	})
}

func TestNewClientIDsDoNotRaiseTheLookupLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		logs, start := backlog(r, 1, 1000), time.Now()
		r.Limit(0, 1000)
		for i := range 500 {
			p := r.ConnectWithID(fmt.Sprint("seeker-", i))
			lookUp(p, logs, 3)
			p.Session.End()
		}
		if took := time.Since(start); took < 460*time.Second || took > 500*time.Second {
			t.Errorf("500 s of the limit took %v", took)
		}
	})
}

func TestRemovedLimitEndsTheWaitOfALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		logs, p, start := backlog(r, 1, 60_000), r.Connect(PlainListener), time.Now()
		r.Limit(0, 1000)
		time.AfterFunc(5*time.Second, func() { r.Limit(0, 0) })
		for range 3 {
			lookUp(p, logs, 3)
			SitOut(p.Last.Mute)
		}
		if took := time.Since(start); took != 5*time.Second {
			t.Errorf("the lookups took %v, want 5s", took)
		}
	})
}
