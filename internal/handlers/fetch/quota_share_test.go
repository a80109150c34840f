package fetch_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// forEachFetchLimit runs a test under each kind of limit, at 50 kB/s.
func forEachFetchLimit(t *testing.T, test func(*testing.T, *ShareFixture)) {
	for name, limit := range map[string]func(*ShareFixture){
		"quota":  func(r *ShareFixture) { r.Limit(0, 50_000) },
		"pool":   func(r *ShareFixture) { r.UsePolicy("pools: [{name: p, users: [ANONYMOUS], fetch: 50000}]") },
		"topic":  func(r *ShareFixture) { r.UsePolicy("topics: [{name: t, fetch: 50000}]") },
		"broker": func(r *ShareFixture) { r.UsePolicy("broker: {fetch: 50000}") },
	} {
		t.Run(name, func(t *testing.T) {
			runShare(t, func(t *testing.T, r *ShareFixture) {
				limit(r)
				test(t, r)
			})
		})
	}
}

func TestThrottledShareFetchUsesNoAttempt(t *testing.T) {
	forEachFetchLimit(t, func(t *testing.T, r *ShareFixture) {
		Fill(t, r.Fixture, r.ID, 300, 10_000)
		a, start := r.Join("a"), time.Now()
		for next := int64(0); next < 300; time.Sleep(time.Millisecond) {
			for _, topic := range a.Fetch().Responses {
				for _, got := range topic.Partitions[0].AcquiredRecords {
					if got.FirstOffset != next || got.DeliveryCount != 1 {
						t.Fatalf("got %+v, want the first delivery of offset %d", got, next)
					}
					a.Ack(next, got.LastOffset, share.Accept)
					next = got.LastOffset + 1
				}
			}
			if a.Last.Mute != nil {
				WaitOut(a.Last.Mute)
			}
		}
		if took := time.Since(start).Seconds(); math.Abs(took-60) > 3 {
			t.Errorf("3 MB took %.1f s, want 60", took)
		}
	})
}

func TestShareFetchSharesDebtWithFetch(t *testing.T) {
	forEachFetchLimit(t, func(t *testing.T, r *ShareFixture) {
		r.Produce("a")
		a := r.Join("a")
		a.Expect("0-0x1")
		Fill(t, r.Fixture, r.ID, 1, 500_000)
		r.Connect(PlainListener).FetchOne(13, FetchFrom("", r.ID, 0, 1))
		if resp := a.Ack(0, 0, share.Accept).Expect(""); resp.ThrottleTimeMs < 8000 || len(resp.Responses) != 1 {
			t.Fatalf("got %+v, want a throttle and the result of the acknowledgement", resp)
		}
		r.ExpectProgress(1, 1)
		WaitOut(a.Last.Mute)
		time.Sleep(10 * time.Second) // the Fetch has the first slot
		a.Expect("1-1x1")
	})
}

func TestShareFetchSkipsTopicInDebt(t *testing.T) {
	runShare(t, func(t *testing.T, r *ShareFixture) {
		r.UsePolicy("topics: [{name: t, fetch: 50000}]")
		Fill(t, r.Fixture, r.ID, 2, 500_000)
		a, other := r.Join("a"), r.Topic("other", 1).ID
		a.Add(other, 0)
		a.Expect("0-0x1")
		a.Produce(13, "", other, Batch("a", "b", "c"))
		if resp := a.Expect("0-2x1"); resp.ThrottleTimeMs != 0 {
			t.Errorf("throttled for %d ms, want 0", resp.ThrottleTimeMs)
		}
		a.Req.MaxWaitMs = 20_000
		a.Expect("1-1x1")
	})
}

// A mute never ends the membership, and extends a 30 s lock to at most 60 s.
func TestMuteExtendsShareLocks(t *testing.T) {
	for seconds, want := range map[int]string{55: "", 200: "INVALID_RECORD_STATE"} {
		t.Run(fmt.Sprint(seconds), func(t *testing.T) {
			runShare(t, func(t *testing.T, r *ShareFixture) {
				r.Limit(0, 1000)
				Fill(t, r.Fixture, r.ID, 1, seconds*1000)
				a := r.Join("a")
				a.Expect("0-0x1")
				WaitOut(a.Last.Mute)
				a.Req.MaxRecords = 0
				a.Ack(0, 0, share.Accept).Expect(want)
				var resp message.ShareGroupDescribeResponse
				a.Get(kafka.KeyShareGroupDescribe, 1, &message.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}, &resp)
				if got := len(resp.Groups[0].Members); got != 1 {
					t.Errorf("got %d members, want 1", got)
				}
			})
		})
	}
}
