package fault

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutcomes(t *testing.T) {
	type result struct{ failed, appliedAtReturn, appliedLater bool }
	for outcome, want := range map[Outcome]result{
		Pass:      {false, true, true},
		Fail:      {true, false, false},
		LoseReply: {true, true, true},
		ApplyLate: {true, false, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var i Injector[string]
			var applied atomic.Bool
			i.SetFault(Fault{Outcome: outcome, Delay: time.Second})
			ctx, cancel := context.WithCancel(t.Context())
			err := Run(ctx, &i, "call", func(ctx context.Context) error { applied.Store(ctx.Err() == nil); return nil })
			cancel()
			got := result{failed: err != nil, appliedAtReturn: applied.Load()}
			time.Sleep(time.Minute)
			if got.appliedLater = applied.Load(); got != want {
				t.Errorf("outcome %d: got %+v, want %+v", outcome, got, want)
			}
		})
	}
}

func TestCutOffLosesTheReplyInFlight(t *testing.T) {
	var i Injector[string]
	applied := 0
	apply := func(context.Context) error { applied++; return nil }
	i.SetFault(Fault{After: i.CutOff})
	for range 2 {
		if err := Run(t.Context(), &i, "call", apply); !errors.Is(err, ErrInjected) || applied != 1 {
			t.Errorf("got %v after %d applied calls, want %v after 1", err, applied, ErrInjected)
		}
	}
	i.SetHook(nil)
	i.Restore()
	if err := Run(t.Context(), &i, "call", apply); err != nil {
		t.Errorf("after Restore: %v", err)
	}
}
