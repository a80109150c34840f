package handlers

import (
	"errors"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// forEachModel runs f in virtual time under both quota models, with one topic. window is
// the model's burst in seconds.
func forEachModel(t *testing.T, f func(t *testing.T, r *fixture, id kafka.TopicID, window float64)) {
	t.Helper()
	for _, m := range []struct {
		name   string
		opts   func(*setup)
		window float64
	}{{"user", func(*setup) {}, 1}, {"kafka", withKafkaModel, 10}} {
		t.Run(m.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newFixture(t, m.opts)
				f(t, r, r.topic("orders", 2).ID, m.window)
			})
		})
	}
}

// throttleFor returns the throttle for a debt of bytes, exactly and as throttle_time_ms.
func throttleFor(bytes, rate float64) (time.Duration, int32) {
	exact := time.Duration(bytes / rate * float64(time.Second))
	return exact, int32(math.Ceil(bytes/rate*1000 - 1e-6))
}

func near(a, b time.Duration) bool { return (a - b).Abs() <= time.Microsecond }

// Header and body are charged, even for a failed request, and all connections of a user
// share the debt.
func TestProduceIsThrottled(t *testing.T) {
	for v := int16(3); v <= 13; v++ {
		forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
			const burst = 10_000
			rate := burst / window
			r.limit(rate, 0)
			p := r.connect(plainListener)
			first := p.send(kafka.KeyProduce, v, produceTo("orders", id, 0, 1, sized(9000)))
			if got := first.message.(*message.ProduceResponse).ThrottleTimeMs; got != 0 || first.Mute != nil {
				t.Errorf("v%d: within the burst: %d ms", v, got)
			}
			second := p.send(kafka.KeyProduce, v, produceTo("other", kafka.TopicID{1}, 0, 1, sized(9000)))
			wait, ms := throttleFor(float64(first.request+second.request-burst), rate)
			if got := second.message.(*message.ProduceResponse).ThrottleTimeMs; got != ms || !near(second.muted(), wait) {
				t.Errorf("v%d: %d ms, muted for %v, want %d and %v, the failed one included", v, got, second.muted(), ms, wait)
			}
			third := r.connect(plainListener).send(kafka.KeyProduce, v, produceTo("orders", id, 0, 1, sized(100)))
			if wait, _ := throttleFor(float64(first.request+second.request+third.request-burst), rate); !near(third.muted(), wait) {
				t.Errorf("v%d: another connection is muted for %v, want %v", v, third.muted(), wait)
			}
		})
	}
}

func TestAcksZeroIsMuted(t *testing.T) {
	forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
		r.limit(1000/window, 0)
		got := r.connect(plainListener).send(kafka.KeyProduce, 9, produceTo("orders", id, 0, 0, sized(5000)))
		if wait, _ := throttleFor(float64(got.request-1000), 1000/window); got.message != nil || !near(got.muted(), wait) || got.Close {
			t.Errorf("muted for %v, want %v", got.muted(), wait)
		}
	})
}

func TestExtremeThrottleTimes(t *testing.T) {
	t.Run("less than a millisecond", func(t *testing.T) {
		forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
			r.limit(10_000_000/window, 0)
			p := r.connect(plainListener)
			for range 11 {
				if got := p.send(kafka.KeyProduce, 9, produceTo("orders", id, 0, 1, sized(909_000))); got.Mute != nil {
					t.Errorf("muted for %v", got.muted())
				}
			}
		})
	})
	t.Run("one byte per second", func(t *testing.T) {
		forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
			r.limit(1, 0)
			p, before := r.connect(plainListener), int32(0)
			for range 4 {
				got := p.send(kafka.KeyProduce, 9, produceTo("orders", id, 0, 1, sized(900_000))).message.(*message.ProduceResponse).ThrottleTimeMs
				if got <= 0 || got < before {
					t.Errorf("%d ms after %d", got, before)
				}
				before = got
			}
			if before != math.MaxInt32 {
				t.Errorf("the last is %d ms, want %d", before, math.MaxInt32)
			}
		})
	})
}

// fill appends n batches of about size bytes.
func fill(t *testing.T, r *fixture, id kafka.TopicID, n, size int) {
	t.Helper()
	p := r.connect(plainListener)
	for range n {
		p.produce(13, "", id, sized(size))
	}
}

// A client in debt gets an empty response, which is not charged, and can resume when the
// debt is paid.
func TestFetchIsThrottled(t *testing.T) {
	for _, v := range []int16{4, 7, 11, 12, 13, 18} {
		forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
			const burst = 10_000
			rate := burst / window
			fill(t, r, id, 5, 4000)
			r.limit(0, rate)
			p, req, charged := r.connect(plainListener), fetchFrom("orders", id, 0, 0), 0
			var last reply
			for last.Mute == nil { // the burst, and the fetch that goes beyond it
				last = p.send(kafka.KeyFetch, v, req)
				charged += last.size
				if got := last.message.(*message.FetchResponse); len(got.Responses) != 1 || len(got.Responses[0].Partitions[0].Records.Bytes) == 0 {
					t.Fatalf("v%d: nothing after %d bytes", v, charged)
				}
			}
			wait, ms := throttleFor(float64(charged-burst), rate)
			if got := last.message.(*message.FetchResponse).ThrottleTimeMs; got < ms || last.muted() < wait {
				t.Fatalf("v%d: %d ms, muted for %v, want %d and %v at least", v, got, last.muted(), ms, wait)
			}
			empty := p.send(kafka.KeyFetch, v, req)
			if got := empty.message.(*message.FetchResponse); got.ThrottleTimeMs < ms || len(got.Responses) > 0 || got.SessionID != 0 || got.ErrorCode != 0 {
				t.Fatalf("v%d: in debt: %+v", v, got)
			}
			time.Sleep(wait) // only the records were charged
			r.Quotas.SetBase(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ConsumerByteRate: 2 * rate}})
			again := p.send(kafka.KeyFetch, v, req)
			if got := again.message.(*message.FetchResponse); len(got.Responses) != 1 || len(got.Responses[0].Partitions[0].Records.Bytes) == 0 {
				t.Errorf("v%d: when the debt is paid: %+v", v, got)
			}
		})
	}
}

// The bytes charged are between 99% and 100% of the burst plus the rate times the
// elapsed time.
func TestFetchLongRunRate(t *testing.T) {
	soak.NeverRaced(t)
	forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
		const burst = 50_000
		rate := burst / window
		fill(t, r, id, 100, 5000)
		r.limit(0, rate)
		p, charged, start := r.connect(plainListener), 0, time.Now()
		for offset := int64(0); offset < 100; {
			last := p.send(kafka.KeyFetch, 13, fetchFrom("", id, 0, offset))
			if got := last.message.(*message.FetchResponse); len(got.Responses) > 0 {
				charged += last.size
				offset += int64(len(values(t, got.Responses[0].Partitions[0].Records.Bytes)))
			}
			time.Sleep(last.muted())
		}
		paid := burst + rate*time.Since(start).Seconds()
		if float64(charged) > paid+1 || float64(charged) < 0.99*paid {
			t.Errorf("charged %d bytes, want about %.0f", charged, paid)
		}
	})
}

func TestFailedFetchRefundsQuota(t *testing.T) {
	for name, end := range map[string]func() error{
		"an error": func() error { return errors.New("injected failure") },
		"a panic":  func() error { panic("injected failure") },
	} {
		t.Run(name, func(t *testing.T) {
			forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
				fill(t, r, id, 1, 4000)
				r.limit(0, 10_000/window)
				route := r.Routes.Find(kafka.KeyFetch)
				handle := route.Handle
				route.Handle = func(c *request.Call, body []byte) (codec.Message, error) {
					if _, err := handle(c, body); err != nil || !c.HasGrant() {
						t.Errorf("nothing is granted: %v", err)
					}
					return nil, end()
				}
				for range 100 { // each fetch reserves part of the bucket
					if _, err := r.connect(plainListener).try(kafka.KeyFetch, 13, fetchFrom("", id, 0, 0)); err == nil {
						t.Error("fetch succeeded, want an error")
					}
				}
				route.Handle = handle
				if got := r.connect(plainListener).send(kafka.KeyFetch, 13, fetchFrom("", id, 0, 0)); got.Mute != nil {
					t.Errorf("muted for %v", got.muted())
				}
			})
		})
	}
}

// A throttled full fetch creates no session. A throttled incremental fetch keeps its
// session.
func TestThrottledSession(t *testing.T) {
	forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
		fill(t, r, id, 3, 4000)
		p := r.connect(plainListener)
		full := fetchFrom("", id, 0, 0)
		full.SessionEpoch = 0
		session := p.send(kafka.KeyFetch, 13, full).message.(*message.FetchResponse).SessionID
		r.limit(0, 100)
		for p.send(kafka.KeyFetch, 13, fetchFrom("", id, 0, 0)).Mute == nil {
		}
		got := p.send(kafka.KeyFetch, 13, full).message.(*message.FetchResponse)
		if sessions, _ := r.Fetch.Sessions.Size(); got.SessionID != 0 || len(got.Responses) > 0 || got.ThrottleTimeMs == 0 || sessions != 1 {
			t.Errorf("a throttled full fetch: %+v, %d sessions", got, sessions)
		}
		more := &message.FetchRequest{MaxBytes: 1 << 20, SessionID: session, SessionEpoch: 1}
		last := p.send(kafka.KeyFetch, 13, more)
		if got := last.message.(*message.FetchResponse); got.SessionID != session || len(got.Responses) > 0 || got.ThrottleTimeMs == 0 || got.ErrorCode != 0 {
			t.Errorf("throttled incremental fetch: %+v", got)
		}
		time.Sleep(last.muted())
		more.SessionEpoch = 2
		if got := p.send(kafka.KeyFetch, 13, more).message.(*message.FetchResponse); got.ErrorCode != 0 || len(got.Responses) != 1 {
			t.Errorf("fetch after the throttle: %+v", got)
		}
	})
}

// A batch larger than the burst is sent whole and charged, even to a client that sets a
// replica ID.
func TestBatchAboveTheQuota(t *testing.T) {
	forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
		fill(t, r, id, 2, 50_000)
		r.limit(0, 1000/window)
		req := fetchFrom("orders", id, 0, 0)
		req.ReplicaID = 1
		got := r.connect(plainListener).send(kafka.KeyFetch, 11, req)
		wait, ms := throttleFor(float64(got.size-1000), 1000/window)
		resp := got.message.(*message.FetchResponse)
		if resp.ThrottleTimeMs != ms || !near(got.muted(), wait) || len(values(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 1 {
			t.Errorf("%d ms for %d bytes, want %d", resp.ThrottleTimeMs, got.size, ms)
		}
	})
}

func TestWaitingFetchReservesNoQuota(t *testing.T) {
	fetchedBytes := func(parked int) (sizes []int) {
		forEachModel(t, func(t *testing.T, r *fixture, id kafka.TopicID, window float64) {
			fill(t, r, id, 100, 1000)
			r.limit(0, 50_000/window)
			done := make(chan reply)
			for range parked {
				go func() { done <- r.connect(plainListener).send(kafka.KeyFetch, 13, longPoll(id, 100, 5*time.Second, 1)) }()
			}
			synctest.Wait()
			sizes = append(sizes, r.connect(plainListener).send(kafka.KeyFetch, 13, fetchFrom("", id, 0, 0)).size)
			for range parked {
				if got := <-done; len(got.message.(*message.FetchResponse).Responses) != 1 {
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
