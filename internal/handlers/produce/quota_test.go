package handlers

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
)

func TestTopicRuleHoldsForShortLivedProducers(t *testing.T) {
	for _, c := range []struct {
		version int16
		first   bool // Admit sees the limited topic
	}{{7, true}, {9, true}, {13, true}, {13, false}} {
		synctest.Test(t, func(t *testing.T) {
			r := newFixture(t)
			r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "logs", Produce: 2000}}})
			logs, orders, start := r.topic("logs", 1), r.topic("orders", 1), time.Now()
			for i := range 60 {
				p := r.connect(plainListener)
				p.clientID = fmt.Sprint("producer-", i)
				req := produceTo("logs", logs.ID, 0, 1, sized(3000))
				if !c.first {
					req.TopicData = append(produceTo("orders", orders.ID, 0, 1, sized(100)).TopicData, req.TopicData...)
				}
				frame, wait := p.admit(kafka.KeyProduce, c.version, req)
				if i == 59 && c.first != (wait > 0) {
					t.Errorf("%+v: held for %v before the request was read", c, wait)
				}
				time.Sleep(wait)
				if _, err := p.session.Serve(p.ctx, &server.Request{Frame: frame, Received: time.Now()}); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(start); took < 85*time.Second {
				t.Errorf("%+v: 180 kB took %v at 2 kB/s", c, took)
			}
		})
	}
}

func TestPoolRequestChargesAcksZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		everyone := policy.Selector{Users: []policy.Pattern{"*"}}
		r.Quotas.SetPolicy(&policy.Policy{Pools: []policy.Pool{{Name: "p", Selector: everyone, Weight: 1, Request: 10}}})
		p := r.connect(plainListener)
		p.readTime = time.Second
		got := p.send(kafka.KeyProduce, 13, produceTo("", r.topic("orders", 1).ID, 0, 0, sized(100)))
		if got.Mute == nil || !near(got.Mute.Remaining(time.Now()), 9*time.Second) {
			t.Errorf("got %+v, want a mute of 9s", got.Mute)
		}
	})
}
