package quota

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

func TestTop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setUsers(e, 1000)
		setQuota(t, e, "client-id", kafka.ProducerByteRate, 1) // an idle default is not ranked
		setQuota(t, e, "user=big", kafka.ProducerByteRate, 1e9)
		produceFor(e, 20*time.Second, map[string]int{"big": 1e6, "u500": 900, "u700": 2000})
		c := e.Client("u700", "")
		defer c.Mute(c.Charge(model.Produce, 1, time.Now())).Done()
		for _, tt := range []struct {
			filter report.StatusFilter
			want   string
		}{
			{report.StatusFilter{Sort: report.ByUse, Limit: 4}, "u700 u500 big u0"},
			{report.StatusFilter{Sort: report.ByRate, Limit: 3}, "big u700 u500"},
			{report.StatusFilter{Sort: report.ByThrottle, Limit: 2}, "u700 big"},
			{report.StatusFilter{Sort: report.ByUser, Limit: 3}, "big u0 u1"},
			{report.StatusFilter{Sort: report.ByUse, Limit: 2, Search: "produce u5"}, "u500 u5"},
			{report.StatusFilter{Sort: report.ByUse, Search: "fetch"}, ""},
			{report.StatusFilter{Sort: report.ByUser, Throttled: true}, "u700"},
		} {
			entities, summary := e.Top(time.Now(), tt.filter)
			var users []string
			for _, s := range entities {
				users = append(users, *s.Entity.User)
			}
			if got := strings.Join(users, " "); got != tt.want {
				t.Errorf("%+v: got %q, want %q", tt.filter, got, tt.want)
			}
			if want := (report.Summary{Entities: 1001, ThrottledEntities: 1, MutedConnections: 1}); summary != want {
				t.Errorf("%+v: summary = %+v, want %+v", tt.filter, summary, want)
			}
		}
		// The window holds 11 requests throttled for 1 s to 11 s, and one for 10.001 s.
		entities, _ := e.Top(time.Now(), report.StatusFilter{Sort: report.ByThrottle, Limit: 1})
		if q := entities[0].Quotas["produce"]; q.RequestRate != 12.0/11 || q.ThrottleRate < 6.9 || q.ThrottleRate > 6.91 {
			t.Errorf("request rate %g, throttle rate %g, want 12/11 and 76/11", q.RequestRate, q.ThrottleRate)
		}
		if got := e.Count(); got != 1002 {
			t.Errorf("Count = %d, want 1002", got)
		}
	})
}

func BenchmarkTop(b *testing.B) {
	e := newEnforcer()
	setUsers(e, 100_000)
	for b.Loop() {
		e.Top(time.Now(), report.StatusFilter{Sort: report.ByUse, Limit: 20})
	}
}
