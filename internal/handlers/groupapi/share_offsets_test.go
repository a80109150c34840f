package groupapi_test

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

func TestDescribeShareGroupOffsetsOverlapsItsGroups(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		s := ShareFixtureOf(r, "earliest")
		s.Produce("abc")
		var req message.DescribeShareGroupOffsetsRequest
		for i, name := range []string{"x", "y", "z"} {
			if err := r.Groups.For(name).AlterShareOffsets(t.Context(), time.Now(), name, map[share.Key]int64{{Topic: s.ID}: int64(i)}, tenant.Owner{}); err != nil {
				t.Fatal(err)
			}
			req.Groups = append(req.Groups, message.DescribeShareGroupOffsetsGroup{GroupID: name})
		}
		var resp message.DescribeShareGroupOffsetsResponse
		start := time.Now()
		f.OffsetsDelay = time.Second
		r.Connect(PlainListener).Get(kafka.KeyDescribeShareGroupOffsets, 1, &req, &resp)
		for i := range req.Groups {
			if got := resp.Groups[i].Topics[0].Partitions[0].StartOffset; got != int64(i) || time.Since(start) != time.Second {
				t.Errorf("got start offset %d after %v, want %d after 1s", got, time.Since(start), i)
			}
		}
	})
}
