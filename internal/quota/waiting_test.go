package quota

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
)

func TestAlterReportsWaitForAnotherAlter(t *testing.T) {
	e, ended := newEnforcer(), false
	e.alterMu.Lock()
	ctx := Waiting(t.Context(), func() func() {
		e.alterMu.Unlock()
		return func() { ended = true }
	})
	e.Alter(ctx, time.Now(), []Alteration{{user("a"), nil}}, false)
	if !ended {
		t.Error("the end of the wait was not reported")
	}
}

func TestAlterReportsWaitsForDNSAndStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		e.SetStore(storeFunc(func(plan Plan) error {
			time.Sleep(time.Hour) // other commits
			plan(func(kafka.Entity) Setting {
				time.Sleep(time.Millisecond) // planning is not a wait
				return Setting{}
			})
			time.Sleep(time.Minute) // fsync
			return nil
		}))
		e.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
			time.Sleep(time.Second)
			return []netip.Addr{netip.MustParseAddr("1.2.3.4")}, nil
		}
		var waited time.Duration
		ctx := Waiting(t.Context(), func() func() {
			start := time.Now()
			return func() { waited += time.Since(start) }
		})
		e.Alter(ctx, time.Now(), []Alteration{{parts("ip=some.host"), nil}, {parts("ip=other.host"), nil}}, false)
		if want := time.Hour + time.Minute + 2*time.Second; waited != want {
			t.Errorf("reported %v, want %v", waited, want)
		}
	})
}
