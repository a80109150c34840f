package handlers

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

func shareFixtureOf(r *fixture, offsetReset string) *shareFixture {
	topic, _ := r.Metadata.Image().Topic("t")
	s := &shareFixture{fixture: r, id: topic.ID}
	s.configure("share.auto.offset.reset", offsetReset)
	return s
}

func TestShareFetchInDebtStartsNoDownloadAndSkipsNothing(t *testing.T) {
	withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, f *fakeRemote) {
		s, p, start := shareFixtureOf(r, "earliest"), r.connect(plainListener), time.Now()
		a := s.join("a")
		p.produce(13, "", s.id, sized(20_000))
		r.limit(0, 1000)
		p.fetchOne(13, fetchFrom("", s.id, 0, 0))
		f.cold, a.req.MaxWaitMs = true, 700
		if got := a.expect(""); got.ThrottleTimeMs == 0 || f.download != nil || time.Since(start) != 0 {
			t.Fatalf("got %+v after %v and download=%v, want an immediate throttle only", got, time.Since(start), f.download != nil)
		}
		s.expectProgress(0, 1)
		time.Sleep(40 * time.Second)
		a.expectAfter(time.Second, "0-0x1")
	})
}

// Each API gets its own log, because a partition remembers its first timestamp.
func TestDownloadForATimestampIsNotRequestTime(t *testing.T) {
	for _, api := range []kafka.APIKey{kafka.KeyListOffsets, kafka.KeyShareFetch} {
		withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, f *fakeRemote) {
			s := shareFixtureOf(r, "by_duration:PT1H")
			s.produce("a")
			r.set(entry("user", kafka.RequestPercentage, 1.0))
			a := s.join("a")
			f.cold = true
			lookup := &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{{Name: "t", Partitions: []message.ListOffsetsPartition{{Timestamp: 1}}}}}
			start := time.Now()
			if api == kafka.KeyListOffsets {
				a.send(api, 2, lookup)
			} else {
				a.fetch()
			}
			if time.Since(start) != time.Second || a.last.Mute != nil {
				t.Errorf("%s: got mute %v after %v, want none after 1s", api, a.last.Mute, time.Since(start))
			}
		}, withKafkaModel)
	}
}

func TestWriteTxnMarkersOverlapsItsCommits(t *testing.T) {
	withRemote(t, storagetest.Fault{Delay: time.Second}, func(t *testing.T, r *fixture, _ *fakeRemote) {
		r.topic("wide", 3)
		var resp message.WriteTxnMarkersResponse
		start := time.Now()
		r.connect(plainListener).get(kafka.KeyWriteTxnMarkers, 1, &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{
			{ProducerID: 1, Topics: []message.WritableTxnMarkerTopic{{Name: "wide", PartitionIndexes: []int32{0, 1, 2}}}},
		}}, &resp)
		for i := range int32(3) {
			if got := resp.Markers[0].Topics[0].Partitions[i]; got.PartitionIndex != i || got.ErrorCode != kafka.NoError || time.Since(start) != time.Second {
				t.Errorf("got %+v after %v, want partition %d without an error after 1s", got, time.Since(start), i)
			}
		}
	})
}

func TestDescribeShareGroupOffsetsOverlapsItsGroups(t *testing.T) {
	withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, f *fakeRemote) {
		s := shareFixtureOf(r, "earliest")
		s.produce("abc")
		var req message.DescribeShareGroupOffsetsRequest
		for i, name := range []string{"x", "y", "z"} {
			if err := r.Groups.For(name).AlterShareOffsets(t.Context(), time.Now(), name, map[share.Key]int64{{Topic: s.id}: int64(i)}, tenant.Owner{}); err != nil {
				t.Fatal(err)
			}
			req.Groups = append(req.Groups, message.DescribeShareGroupOffsetsGroup{GroupID: name})
		}
		var resp message.DescribeShareGroupOffsetsResponse
		start := time.Now()
		f.offsetsDelay = time.Second
		r.connect(plainListener).get(kafka.KeyDescribeShareGroupOffsets, 1, &req, &resp)
		for i := range req.Groups {
			if got := resp.Groups[i].Topics[0].Partitions[0].StartOffset; got != int64(i) || time.Since(start) != time.Second {
				t.Errorf("got start offset %d after %v, want %d after 1s", got, time.Since(start), i)
			}
		}
	})
}
