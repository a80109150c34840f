package quota

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/limit"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant"
)

func TestExcessBelongsToItsQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memoryPeakStore{}
		var e *Enforcer
		var keeper *PeakKeeper
		observe := func(rate float64, burst time.Duration) {
			e.SetCredentials(nil, map[string]*tenant.Rates{"a": {Produce: rate, Burst: burst, Observe: true}})
		}
		start := func(rate float64) {
			e = newEnforcer()
			setPolicy(t, e, "quotas: [{user: b, produce: 1, mode: observe}]")
			keeper = e.RestorePeaks(t.Context(), store, "cluster")
			setPolicy(t, e, "quotas: [{user: b, produce: 1, mode: observe}]\ntopics: [{name: t, produce: 1, mode: observe}]")
			observe(rate, 0)
		}
		restart := func(rate float64) {
			if _, err := keeper.save(t.Context()); err != nil {
				t.Fatal(err)
			}
			start(rate)
		}
		check := func(when string, excess float64, tried time.Duration) {
			t.Helper()
			row := reviewOf(t, e).Entities[0].Produce
			got := time.Duration(-1)
			if since := row.Observed.TriedSince; !since.IsZero() {
				got = time.Since(since)
			}
			if row.ExcessBytes != excess || got != tried {
				t.Errorf("%s: got an excess of %g in %v, want %g in %v", when, row.ExcessBytes, got, excess, tried)
			}
		}
		const untried = -1
		start(1000)
		check("before any traffic", 0, untried)
		c := e.Client("a", "app")
		c.ChargeTopic("t", 900, time.Now())
		c.Charge(model.Produce, 900, time.Now())
		check("above only a topic rule", 0, 0)
		time.Sleep(time.Hour)
		c.Charge(model.Produce, 1500, time.Now())
		check("above the quota", 500, time.Hour)
		restart(1000)
		check("after a restart", 500, time.Hour)

		c = e.Client("a", "app")
		c.Charge(model.Produce, 1000, time.Now())
		observe(5000, 0)
		check("after a raise", 0, untried)
		c.Charge(model.Produce, 5000, time.Now())
		check("within the raised burst", 0, 0)
		observe(5000, time.Minute)
		observe(5000, 0)
		check("after a change that was undone", 0, untried)

		c.Charge(model.Produce, 6000, time.Now())
		restart(2000)
		check("after a change during a stop", 0, untried)
		restart(5000)
		check("after its undoing", 0, untried)
	})
}

func TestTrialsUnderADefaultAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := DefaultOptions()
		o.ClientMemory = 8 * limit.QuotaClientBytes
		e := running(t, o)
		setPolicy(t, e, "quotas: [{client_default: true, produce: 10, mode: observe}]")
		for i := range 20 {
			produceOnce(e, "a", fmt.Sprint("job-", i), 300)
			time.Sleep(2 * time.Minute)
		}
		r := reviewOf(t, e)
		if got := r.Entities[len(r.Entities)-1].Produce.ExcessBytes; got != 8*200 || !slices.Contains(r.IncompleteTables, "observed_quotas") {
			t.Errorf("got an excess of %g and the incomplete tables %q, want the first eight jobs and a note", got, r.IncompleteTables)
		}
	})
}
