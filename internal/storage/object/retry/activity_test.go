package retry

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

func TestFailingForEndsWithAnyResponse(t *testing.T) {
	for name, outage := range map[string]fault.Fault{"fails": {Outcome: fault.Fail}, "hangs": {Delay: time.Hour}} {
		synctest.Test(t, func(t *testing.T) {
			store := objecttest.NewFaulty(objecttest.NewMemory())
			b := Wrap(store, nil)
			store.SetFault(outage)
			go object.Write(t.Context(), b, "a", []byte("x"))
			time.Sleep(20 * time.Second)
			if got := b.FailingFor(); got != 20*time.Second {
				t.Errorf("a store that %s: got %v, want 20s", name, got)
			}
			store.SetHook(nil)
			_, err := object.Read(t.Context(), b, "missing")
			time.Sleep(time.Minute)
			if got := b.FailingFor(); got != 0 {
				t.Errorf("after a read with the error %v: got %v, want 0", err, got)
			}
		})
	}
}

func TestPutRateFollowsTheLastMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Wrap(objecttest.NewMemory(), nil)
		for _, step := range []struct{ perSecond, seconds int }{{40, 10}, {4, 121}} {
			for range step.perSecond * step.seconds {
				time.Sleep(time.Second / time.Duration(step.perSecond))
				if err := object.Write(t.Context(), b, "a", []byte("x")); err != nil {
					t.Fatal(err)
				}
			}
			if got := b.PutRate(); math.Abs(got-float64(step.perSecond)) > 0.1 {
				t.Errorf("got %v uploads per second, want %d", got, step.perSecond)
			}
		}
	})
}
