package group

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/group/classic"
	"kaasd/internal/limit"
)

// newMember joins an empty group and returns the member ID.
func newMember(c *Coordinator, name string) string {
	join := c.Join(time.Now(), name, classicJoin(""))
	return join.await().MemberID
}

// The warning is also rate-limited across groups.
func TestLongThrottleIsLoggedOncePerGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		core, lines := observer.New(zap.WarnLevel)
		c.shard.Load().logger = zap.New(core)
		ids := map[string]string{}
		for _, name := range []string{"a", "b"} {
			ids[name] = newMember(c, name)
		}
		for _, step := range []struct {
			group  string
			wait   time.Duration
			logged int // total lines
		}{
			{"a", 10 * time.Second, 0}, // not longer than the session
			{"a", 11 * time.Second, 1},
			{"a", time.Minute, 1},
			{"b", time.Minute, 1}, // rate-limited
		} {
			c.PauseSession(time.Now(), step.group, ids[step.group], step.wait).Resume(time.Now())
			if got := lines.Len(); got != step.logged {
				t.Errorf("%s for %v: %d lines, want %d", step.group, step.wait, got, step.logged)
			}
		}
		time.Sleep(limit.LogInterval / 2)
		for _, name := range []string{"a", "b"} {
			c.PauseSession(time.Now(), name, ids[name], time.Hour) // keeps the sessions alive
		}
		time.Sleep(limit.LogInterval / 2)
		for _, name := range []string{"a", "b", "b"} {
			c.PauseSession(time.Now(), name, ids[name], time.Hour).Resume(time.Now())
		}
		all := lines.All()
		if len(all) != 2 || all[0].ContextMap()["group"] != "a" || all[1].ContextMap()["group"] != "b" {
			t.Errorf("got log entries %v, want one for a and one for b", all)
		}
	})
}

// A pause can also outlive its member or group.
func TestPauseOfMissingMemberDoesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		id := newMember(c, "g")
		for _, tc := range []struct{ group, member string }{{"other", id}, {"g", "other"}, {"g", ""}} {
			if h := c.PauseSession(time.Now(), tc.group, tc.member, time.Hour); h != nil {
				t.Errorf("paused unknown member %q of group %q", tc.member, tc.group)
			}
		}
		pause := c.PauseSession(time.Now(), "g", id, time.Second)
		if _, err := c.Leave(t.Context(), time.Now(), "g", []classic.LeavingMember{{MemberID: id}}); err != nil {
			t.Fatal(err)
		}
		pause.Resume(time.Now())
		next := newMember(c, "g")
		pause = c.PauseSession(time.Now(), "g", next, time.Second)
		if _, err := c.Leave(t.Context(), time.Now(), "g", []classic.LeavingMember{{MemberID: next}}); err != nil {
			t.Fatal(err)
		}
		if err := c.Delete(t.Context(), time.Now(), "g"); err != nil {
			t.Fatal(err)
		}
		pause.Resume(time.Now())
		if d := describe(t, c, "g"); d.State != classic.Dead {
			t.Errorf("Resume recreated the group: %+v", d)
		}
	})
}
