package fetch_test

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func TestShareFetchInDebtStartsNoDownloadAndSkipsNothing(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		s, p, start := ShareFixtureOf(r, "earliest"), r.Connect(PlainListener), time.Now()
		a := s.Join("a")
		p.Produce(13, "", s.ID, Sized(20_000))
		r.Limit(0, 1000)
		p.FetchOne(13, FetchFrom("", s.ID, 0, 0))
		f.Cold, a.Req.MaxWaitMs = true, 700
		if got := a.Expect(""); got.ThrottleTimeMs == 0 || f.Download != nil || time.Since(start) != 0 {
			t.Fatalf("got %+v after %v and download=%v, want an immediate throttle only", got, time.Since(start), f.Download != nil)
		}
		s.ExpectProgress(0, 1)
		time.Sleep(40 * time.Second)
		a.ExpectAfter(time.Second, "0-0x1")
	})
}

// Each API gets its own log, because a partition remembers its first timestamp.
func TestDownloadForATimestampIsNotRequestTime(t *testing.T) {
	for _, api := range []kafka.APIKey{kafka.KeyListOffsets, kafka.KeyShareFetch} {
		WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
			s := ShareFixtureOf(r, "by_duration:PT1H")
			s.Produce("a")
			r.Set(Entry("user", kafka.RequestPercentage, 1.0))
			a := s.Join("a")
			f.Cold = true
			lookup := &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{{Name: "t", Partitions: []message.ListOffsetsPartition{{Timestamp: 1}}}}}
			start := time.Now()
			if api == kafka.KeyListOffsets {
				a.Send(api, 2, lookup)
			} else {
				a.Fetch()
			}
			if time.Since(start) != time.Second || a.Last.Mute != nil {
				t.Errorf("%s: got mute %v after %v, want none after 1s", api, a.Last.Mute, time.Since(start))
			}
		}, WithKafkaModel)
	}
}

func TestFetchInDebtStartsNoDownload(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p, req, start := r.Connect(PlainListener), FetchFrom("t", kafka.TopicID{}, 0, 0), time.Now()
		p.Produce(12, "t", kafka.TopicID{}, Sized(100_000))
		r.Limit(0, 1000)
		p.FetchOne(12, req)
		f.Cold, req.MaxWaitMs = true, 700
		if got := r.Connect(PlainListener).Send(kafka.KeyFetch, 12, req); got.Muted() == 0 || f.Download != nil || got.At != start {
			t.Errorf("got a mute of %v after %v and download=%v, want an immediate mute only", got.Muted(), got.At.Sub(start), f.Download != nil)
		}
	})
}
