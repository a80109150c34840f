package handlers

import (
	"fmt"
	"math"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
)

func (r *shareFixture) usePolicy(text string) {
	p, err := policy.Parse("policy", []byte("version: 1\n"+text), nil)
	if err != nil {
		r.t.Fatal(err)
	}
	r.Quotas.SetPolicy(p)
}

// forEachFetchLimit runs a test under each kind of limit, at 50 kB/s.
func forEachFetchLimit(t *testing.T, test func(*testing.T, *shareFixture)) {
	for name, limit := range map[string]func(*shareFixture){
		"quota":  func(r *shareFixture) { r.limit(0, 50_000) },
		"pool":   func(r *shareFixture) { r.usePolicy("pools: [{name: p, users: [ANONYMOUS], fetch: 50000}]") },
		"topic":  func(r *shareFixture) { r.usePolicy("topics: [{name: t, fetch: 50000}]") },
		"broker": func(r *shareFixture) { r.usePolicy("broker: {fetch: 50000}") },
	} {
		t.Run(name, func(t *testing.T) {
			runShare(t, func(t *testing.T, r *shareFixture) {
				limit(r)
				test(t, r)
			})
		})
	}
}

func TestThrottledShareFetchUsesNoAttempt(t *testing.T) {
	forEachFetchLimit(t, func(t *testing.T, r *shareFixture) {
		fill(t, r.fixture, r.id, 300, 10_000)
		a, start := r.join("a"), time.Now()
		for next := int64(0); next < 300; time.Sleep(time.Millisecond) {
			for _, topic := range a.fetch().Responses {
				for _, got := range topic.Partitions[0].AcquiredRecords {
					if got.FirstOffset != next || got.DeliveryCount != 1 {
						t.Fatalf("got %+v, want the first delivery of offset %d", got, next)
					}
					a.ack(next, got.LastOffset, share.Accept)
					next = got.LastOffset + 1
				}
			}
			if a.last.Mute != nil {
				waitOut(a.last.Mute)
			}
		}
		if took := time.Since(start).Seconds(); math.Abs(took-60) > 3 {
			t.Errorf("3 MB took %.1f s, want 60", took)
		}
	})
}

func TestShareFetchSharesDebtWithFetch(t *testing.T) {
	forEachFetchLimit(t, func(t *testing.T, r *shareFixture) {
		r.produce("a")
		a := r.join("a")
		a.expect("0-0x1")
		fill(t, r.fixture, r.id, 1, 500_000)
		r.connect(plainListener).fetchOne(13, fetchFrom("", r.id, 0, 1))
		if resp := a.ack(0, 0, share.Accept).expect(""); resp.ThrottleTimeMs < 8000 || len(resp.Responses) != 1 {
			t.Fatalf("got %+v, want a throttle and the result of the acknowledgement", resp)
		}
		r.expectProgress(1, 1)
		waitOut(a.last.Mute)
		time.Sleep(10 * time.Second) // the Fetch has the first slot
		a.expect("1-1x1")
	})
}

func TestShareFetchSkipsTopicInDebt(t *testing.T) {
	runShare(t, func(t *testing.T, r *shareFixture) {
		r.usePolicy("topics: [{name: t, fetch: 50000}]")
		fill(t, r.fixture, r.id, 2, 500_000)
		a, other := r.join("a"), r.topic("other", 1).ID
		a.add(other, 0)
		a.expect("0-0x1")
		a.produce(13, "", other, batch("a", "b", "c"))
		if resp := a.expect("0-2x1"); resp.ThrottleTimeMs != 0 {
			t.Errorf("throttled for %d ms, want 0", resp.ThrottleTimeMs)
		}
		a.req.MaxWaitMs = 20_000
		a.expect("1-1x1")
	})
}

// A mute never ends the membership, and extends a 30 s lock to at most 60 s.
func TestMuteExtendsShareLocks(t *testing.T) {
	for seconds, want := range map[int]string{55: "", 200: "INVALID_RECORD_STATE"} {
		t.Run(fmt.Sprint(seconds), func(t *testing.T) {
			runShare(t, func(t *testing.T, r *shareFixture) {
				r.limit(0, 1000)
				fill(t, r.fixture, r.id, 1, seconds*1000)
				a := r.join("a")
				a.expect("0-0x1")
				waitOut(a.last.Mute)
				a.req.MaxRecords = 0
				a.ack(0, 0, share.Accept).expect(want)
				var resp message.ShareGroupDescribeResponse
				a.get(kafka.KeyShareGroupDescribe, 1, &message.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}, &resp)
				if got := len(resp.Groups[0].Members); got != 1 {
					t.Errorf("got %d members, want 1", got)
				}
			})
		})
	}
}
