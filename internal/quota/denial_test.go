package quota

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/metric/series"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

func failLogin(e *Enforcer, user, clientID string) {
	e.Denials().Add(usage.Denial{
		User: user, ClientID: clientID, Reason: usage.ReasonLogin, Rejection: usage.Rejection{At: time.Now()},
	})
}

func TestDenialsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, reg := newWithUsageMetrics(withMaxEntities(1))
		for i := range 1500 {
			time.Sleep(time.Millisecond)
			failLogin(e, fmt.Sprint("user-", i), "a")
		}
		if got := e.Usage(time.Now(), report.UsageFilter{}).Summary.RejectedClients; got != 1000 {
			t.Errorf("got %d rejected clients, want 1000", got)
		}
		denied := func() map[string]float64 {
			values := map[string]float64{}
			for name, value := range scrape(t, reg) {
				if labels, found := strings.CutPrefix(name, "kaasd_user_last_denied_timestamp_seconds"); found {
					values[labels] = value
				}
			}
			return values
		}
		now := float64(time.Now().Unix())
		want := map[string]float64{`{reason="login",user="user-1499"}`: now, `{reason="login",user="_other"}`: now}
		if diff := cmp.Diff(want, denied()); diff != "" {
			t.Errorf("series (-want +got):\n%s", diff)
		}
		time.Sleep(series.Hold)
		if got := denied(); len(got) > 0 {
			t.Errorf("later: got %v, want no series", got)
		}
	})
}

func TestFailedLoginsOfOneUserDoNotHideEachOther(t *testing.T) {
	e := newKafka()
	failLogin(e, "other", "cron")
	failLogin(e, "shop", "cart")
	for i := range 100 {
		failLogin(e, "shop", fmt.Sprint("checkout-", i))
	}
	clients := func() map[string]int {
		counts := map[string]int{}
		for _, c := range e.Usage(time.Now(), report.UsageFilter{Rejected: true}).Clients {
			counts[c.Application]++
		}
		return counts
	}
	if diff := cmp.Diff(map[string]int{"cron": 1, "cart": 1, "checkout-*": 9}, clients()); diff != "" {
		t.Errorf("clients by application (-want +got):\n%s", diff)
	}
	e.Denials().LoggedIn(usage.Key{User: "shop", ClientID: "cart"}, "")
	if diff := cmp.Diff(map[string]int{"cron": 1, "checkout-*": 9}, clients()); diff != "" {
		t.Errorf("after a login (-want +got):\n%s", diff)
	}
}

func TestFailedLoginIsHiddenFromItsTenant(t *testing.T) {
	e := newKafka()
	setPolicy(t, e, "pools: [{name: shop, users: [shop], produce: 1000}]")
	produceOnce(e, "shop", "cart", 1)
	failLogin(e, "shop", "cart")
	if got := e.Usage(time.Now(), report.UsageFilter{}).Clients; len(got) != 1 || got[0].Rejected == nil {
		t.Errorf("the operator's rows: got %+v, want one that is rejected", got)
	}
	for _, clientID := range []string{"cart", "any text"} {
		failLogin(e, "shop", clientID)
		if _, got := e.PoolUsage(time.Now(), "shop"); len(got) != 1 || got[0].Rejected != nil {
			t.Errorf("the tenant's rows: got %+v, want one that is not rejected", got)
		}
	}
}
