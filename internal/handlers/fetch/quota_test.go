package fetch_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// A client in debt gets an empty response, which is not charged, and can resume when the
// debt is paid.
func TestFetchIsThrottled(t *testing.T) {
	for _, v := range []int16{4, 7, 11, 12, 13, 18} {
		ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
			const burst = 10_000
			rate := burst / window
			Fill(t, r, id, 5, 4000)
			r.Limit(0, rate)
			p, req, charged := r.Connect(PlainListener), FetchFrom("orders", id, 0, 0), 0
			var last Reply
			for last.Mute == nil { // the burst, and the fetch that goes beyond it
				last = p.Send(kafka.KeyFetch, v, req)
				charged += last.Size
				if got := last.Message.(*message.FetchResponse); len(got.Responses) != 1 || len(got.Responses[0].Partitions[0].Records.Bytes) == 0 {
					t.Fatalf("v%d: nothing after %d bytes", v, charged)
				}
			}
			wait, ms := ThrottleFor(float64(charged-burst), rate)
			if got := last.Message.(*message.FetchResponse).ThrottleTimeMs; got < ms || last.Muted() < wait {
				t.Fatalf("v%d: %d ms, muted for %v, want %d and %v at least", v, got, last.Muted(), ms, wait)
			}
			empty := p.Send(kafka.KeyFetch, v, req)
			if got := empty.Message.(*message.FetchResponse); got.ThrottleTimeMs < ms || len(got.Responses) > 0 || got.SessionID != 0 || got.ErrorCode != 0 {
				t.Fatalf("v%d: in debt: %+v", v, got)
			}
			time.Sleep(wait) // only the records were charged
			r.Quotas.SetCredentials(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ConsumerByteRate: 2 * rate}}, nil)
			again := p.Send(kafka.KeyFetch, v, req)
			if got := again.Message.(*message.FetchResponse); len(got.Responses) != 1 || len(got.Responses[0].Partitions[0].Records.Bytes) == 0 {
				t.Errorf("v%d: when the debt is paid: %+v", v, got)
			}
		})
	}
}

// The bytes charged are between 99% and 100% of the burst plus the rate times the
// elapsed time.
func TestFetchLongRunRate(t *testing.T) {
	soak.NeverRaced(t)
	ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
		const burst = 50_000
		rate := burst / window
		Fill(t, r, id, 100, 5000)
		r.Limit(0, rate)
		p, charged, start := r.Connect(PlainListener), 0, time.Now()
		for offset := int64(0); offset < 100; {
			last := p.Send(kafka.KeyFetch, 13, FetchFrom("", id, 0, offset))
			if got := last.Message.(*message.FetchResponse); len(got.Responses) > 0 {
				charged += last.Size
				offset += int64(len(Values(t, got.Responses[0].Partitions[0].Records.Bytes)))
			}
			time.Sleep(last.Muted())
		}
		paid := burst + rate*time.Since(start).Seconds()
		if float64(charged) > paid+1 || float64(charged) < 0.99*paid {
			t.Errorf("charged %d bytes, want about %.0f", charged, paid)
		}
	})
}

// A throttled full fetch creates no session. A throttled incremental fetch keeps its
// session.
func TestThrottledSession(t *testing.T) {
	ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
		Fill(t, r, id, 3, 4000)
		p := r.Connect(PlainListener)
		full := FetchFrom("", id, 0, 0)
		full.SessionEpoch = 0
		session := p.Send(kafka.KeyFetch, 13, full).Message.(*message.FetchResponse).SessionID
		r.Limit(0, 100)
		for p.Send(kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)).Mute == nil {
		}
		got := p.Send(kafka.KeyFetch, 13, full).Message.(*message.FetchResponse)
		if sessions, _ := r.Fetch.Sessions().Size(); got.SessionID != 0 || len(got.Responses) > 0 || got.ThrottleTimeMs == 0 || sessions != 1 {
			t.Errorf("a throttled full fetch: %+v, %d sessions", got, sessions)
		}
		more := &message.FetchRequest{MaxBytes: 1 << 20, SessionID: session, SessionEpoch: 1}
		last := p.Send(kafka.KeyFetch, 13, more)
		if got := last.Message.(*message.FetchResponse); got.SessionID != session || len(got.Responses) > 0 || got.ThrottleTimeMs == 0 || got.ErrorCode != 0 {
			t.Errorf("throttled incremental fetch: %+v", got)
		}
		time.Sleep(last.Muted())
		more.SessionEpoch = 2
		if got := p.Send(kafka.KeyFetch, 13, more).Message.(*message.FetchResponse); got.ErrorCode != 0 || len(got.Responses) != 1 {
			t.Errorf("fetch after the throttle: %+v", got)
		}
	})
}

// A batch larger than the burst is sent whole and charged, even to a client that sets a
// replica ID.
func TestBatchAboveTheQuota(t *testing.T) {
	ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
		Fill(t, r, id, 2, 50_000)
		r.Limit(0, 1000/window)
		req := FetchFrom("orders", id, 0, 0)
		req.ReplicaID = 1
		got := r.Connect(PlainListener).Send(kafka.KeyFetch, 11, req)
		wait, ms := ThrottleFor(float64(got.Size-1000), 1000/window)
		resp := got.Message.(*message.FetchResponse)
		if resp.ThrottleTimeMs != ms || !Near(got.Muted(), wait) || len(Values(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 1 {
			t.Errorf("%d ms for %d bytes, want %d", resp.ThrottleTimeMs, got.Size, ms)
		}
	})
}

func TestWaitingFetchReservesNoQuota(t *testing.T) {
	fetchedBytes := func(parked int) (sizes []int) {
		ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
			Fill(t, r, id, 100, 1000)
			r.Limit(0, 50_000/window)
			done := make(chan Reply)
			for range parked {
				go func() { done <- r.Connect(PlainListener).Send(kafka.KeyFetch, 13, LongPoll(id, 100, 5*time.Second, 1)) }()
			}
			synctest.Wait()
			sizes = append(sizes, r.Connect(PlainListener).Send(kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)).Size)
			for range parked {
				if got := <-done; len(got.Message.(*message.FetchResponse).Responses) != 1 {
					t.Error("a fetch that timed out was throttled")
				}
			}
		})
		return sizes
	}
	if alone, beside := fetchedBytes(0), fetchedBytes(20); !slices.Equal(alone, beside) {
		t.Errorf("got %d bytes while other fetches wait, want %d", beside, alone)
	}
}
