package handlers

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

func TestShareFetchSendsOnlyAcquiredBatches(t *testing.T) {
	runShare(t, func(t *testing.T, r *shareFixture) {
		r.produce("abc", "def", "ghi")
		a, b := r.join("a"), r.join("b")
		a.req.MaxRecords, b.req.MaxRecords, b.req.ShareAcquireMode = 2, 4, acquireRecords
		a.expect("0-2x1")
		b.expect("3-6x1")
		a.req.MaxRecords = 500
		resp := a.ack(0, 2, share.Accept, share.Release, share.Reject).expect("1-1x2")
		if got := strings.Join(values(t, resp.Responses[0].Partitions[0].Records.Bytes), ""); got != "abc" {
			t.Errorf("got records %q, want abc", got)
		}
		a.expect("7-8x1")
		r.expectProgress(1, 7)
	})
}

// produceSparse appends a batch as a copy that keeps offsets does. It has a gap of each size, with a
// run of records between two gaps.
func (r *shareFixture) produceSparse(c record.Codec, base int64, run int, gaps ...int32) {
	builder := record.NewBuilder(c).Skip(gaps[0])
	for _, gap := range gaps[1:] {
		for range run {
			builder.Add(1, nil, make([]byte, 5000))
		}
		builder.Skip(gap)
	}
	b := builder.Batch()
	b.Stamp(base, -1)
	req := produceTo("t", kafka.TopicID{}, 0, -1, b)
	req.TopicData[0].PartitionData[0].KeepOffsets = true
	var resp message.ProduceResponse
	r.connect(plainListener).get(kafka.KeyProduce, 9, req, &resp)
	if code := resp.Responses[0].PartitionResponses[0].ErrorCode; code != kafka.NoError {
		r.t.Fatalf("produce: %s", code)
	}
}

func TestShareFetchPassesGapsWithinBatches(t *testing.T) {
	for _, c := range []record.Codec{record.None, record.Gzip} {
		runShare(t, func(t *testing.T, r *shareFixture) {
			r.produceSparse(c, 0, 20, 100, 100, 100_000, 50)
			r.produceSparse(c, 100_310, 1, 0, 0)
			r.produceSparse(c, 100_311, 1, 1, 1)
			a := r.join("a")
			a.req.MaxRecords, a.req.ShareAcquireMode = 15, acquireRecords
			a.expect("100-114x1")
			a.ack(100, 114, share.Accept).expect("115-119x1 220-229x1")
			a.ack(115, 119, share.Accept).ack(220, 229, share.Accept).expect("230-239x1")
			a.ack(230, 239, share.Accept).expect("100240-100254x1")
			a.ack(100_240, 100_254, share.Accept).expect("100255-100259x1")
			resp := a.ack(100_255, 100_259, share.Accept).expect("100310-100310x1 100312-100312x1")
			if got := len(values(t, resp.Responses[0].Partitions[0].Records.Bytes)); got != 2 {
				t.Errorf("got %d records, want only those of the last two batches", got)
			}
			a.ack(100_310, 100_310, share.Accept).ack(100_312, 100_312, share.Accept).expect("")
			r.expectProgress(100_314, 0)
		})
	}
}

// A gap does not end a batch at the lock limit, or the member would get the batch several times.
func TestShareFetchCompletesABatchWithGaps(t *testing.T) {
	runShare(t, func(t *testing.T, r *shareFixture) {
		r.produceSparse(record.None, 0, 2, 1_000_000, 10_000, 1_000_000, 0)
		a := r.join("a")
		a.req.MaxRecords = 1
		a.expect("1000000-1000001x1 1010002-1010003x1")
		a.ack(1_000_000, 1_000_001, share.Accept).ack(1_010_002, 1_010_003, share.Accept).expect("2010004-2010005x1")
	})
}

func TestShareLastAttemptIsAloneAndFinal(t *testing.T) {
	runShare(t, func(_ *testing.T, r *shareFixture) {
		r.configure("share.delivery.count.limit", "3")
		r.produce("ab")
		a := r.join("a")
		a.expect("0-1x1")
		a.ack(0, 1, share.Release).expect("0-1x2")
		a.ack(0, 1, share.Release).expect("0-0x3")
		a.ack(0, 0, share.Release).expect("1-1x3")
		time.Sleep(31 * time.Second)
		a.expect("")
		r.expectProgress(2, 0)
	})
}

func TestShareFetchWakes(t *testing.T) {
	for name, test := range map[string]struct {
		event func(*shareFixture, *shareMember)
		delay time.Duration
		want  string
	}{
		"append":     {func(r *shareFixture, _ *shareMember) { r.produce("b") }, time.Second, "1-1x1"},
		"release":    {func(_ *shareFixture, a *shareMember) { a.ack(0, 0, share.Release).expect("") }, time.Second, "0-0x2"},
		"disconnect": {func(_ *shareFixture, a *shareMember) { a.session.End() }, time.Second, "0-0x2"},
		"expiry":     {func(*shareFixture, *shareMember) {}, 30 * time.Second, "0-0x2"},
		"renewal":    {func(_ *shareFixture, a *shareMember) { a.renew(0, 0, "") }, 31 * time.Second, "0-0x2"},
		"disabled renewal": {func(r *shareFixture, a *shareMember) {
			r.configure("share.renew.acknowledge.enable", "false")
			a.renew(0, 0, "INVALID_RECORD_STATE")
		}, 30 * time.Second, "0-0x2"},
		"topic deletion": {func(r *shareFixture, _ *shareMember) {
			r.groups.DropTopics(time.Now(), r.id)
			r.commit(metadata.TopicDeleted{ID: r.id})
		}, time.Second, "UNKNOWN_TOPIC_OR_PARTITION"},
	} {
		t.Run(name, func(t *testing.T) {
			runShare(t, func(_ *testing.T, r *shareFixture) {
				r.produce("a")
				a, b := r.join("a"), r.join("b")
				a.expect("0-0x1")
				a.req.MaxRecords = 0
				time.AfterFunc(time.Second, func() { test.event(r, a) })
				b.expectAfter(test.delay, test.want)
				time.Sleep(time.Second) // lets the event finish
			})
		})
	}
}

func TestShareFetchWaitsForMinBytes(t *testing.T) {
	runShare(t, func(_ *testing.T, r *shareFixture) {
		r.produce("a")
		a := r.join("a")
		a.req.MinBytes = 100
		time.AfterFunc(time.Second, func() { r.produce("b") })
		a.expectAfter(time.Second, "0-1x1")
	})
}

func TestShareLockLimit(t *testing.T) {
	runShare(t, func(_ *testing.T, r *shareFixture) {
		r.configure("share.partition.max.record.locks", "100")
		r.produce(slices.Repeat([]string{strings.Repeat("x", 60)}, 3)...)
		a, b := r.join("a"), r.join("b")
		a.expect("0-119x1")
		time.Sleep(time.Second)
		a.expectAfter(time.Second, "") // its own locks block it
		a.req.MaxRecords = 0
		time.AfterFunc(5*time.Second, func() { a.ack(0, 59, share.Accept).expect("") })
		b.expectAfter(5*time.Second, "120-179x1")
		time.Sleep(time.Second)
	})
}

func TestShareSessionLimit(t *testing.T) {
	runShare(t, func(_ *testing.T, r *shareFixture) {
		a, b := r.join("a"), r.join("b")
		a.expect("")
		b.expectAfter(100*time.Second, "SHARE_SESSION_LIMIT_REACHED")
		a.session.End()
		b.expect("")
	}, func(s *setup) { s.properties = map[string]string{"group.share.max.share.sessions": "1"} })
}

func TestShareOffsetReset(t *testing.T) {
	for reset, want := range map[string]string{"earliest": "0-1x1", "latest": "", "by_duration:PT90S": "1-1x1", "by_duration:PT1S": ""} {
		runShare(t, func(_ *testing.T, r *shareFixture) {
			r.configure("share.auto.offset.reset", reset)
			for range 2 {
				r.produce("a")
				time.Sleep(time.Minute)
			}
			a := r.join("a")
			a.expect(want)
			r.produce("b")
			a.expect("2-2x1")
		})
	}
}

func TestShareFollowsTopicChanges(t *testing.T) {
	runShare(t, func(_ *testing.T, r *shareFixture) {
		r.produce("ab")
		r.join("a").expect("0-1x1")
		r.commit(metadata.TopicDeleted{ID: r.id})
		r.id = r.topic("t", 1).ID
		r.produce("c", "d")
		b := r.join("b")
		b.req.MaxRecords = 1
		b.expect("0-0x1") // a recreated topic starts afresh

		r.configure("share.auto.offset.reset", "latest")
		r.commit(metadata.PartitionsAdded{ID: r.id, Partitions: 2})
		b.send(kafka.KeyProduce, 13, produceTo("", r.id, 1, -1, batch("x", "y", "z")))
		b.add(r.id, 1)
		b.expect("0-2x1") // a new partition is read from its start, and has the next turn
		b.expect("1-1x1")
	})
}

func TestShareIsolationLevel(t *testing.T) {
	for level, want := range map[string][2]string{"read_committed": {"", "1-1x1"}, "read_uncommitted": {"0-1x1", ""}} {
		runShare(t, func(t *testing.T, r *shareFixture) {
			r.configure("share.isolation.level", level)
			a := r.join("a")
			a.expect("")
			log, _ := r.store.Lookup(kafka.TopicPartition{Topic: "t"}, r.id)
			for producer := range int64(2) {
				b := record.NewBuilder(record.None).Producer(producer, 0, 0).Transactional().Add(0, nil, nil).Batch()
				guard, _ := log.TxnGuard(b)
				if _, err := log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard}); err != nil {
					t.Fatal(err)
				}
			}
			a.expect(want[0])
			for producer := range int64(2) {
				if _, err := log.AppendMarker(storage.Marker{ProducerID: producer, Commit: producer == 1, Before: 2}, time.Now()); err != nil {
					t.Fatal(err)
				}
			}
			a.expect(want[1])
			a.ack(0, 1, share.Accept).expect("")
			r.expectProgress(4, 0)
		})
	}
}

// firstErrorCode returns the first error at any depth of a response.
func firstErrorCode(v reflect.Value) (code kafka.Code) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		for i := 0; i < v.NumField() && code == 0; i++ {
			code = firstErrorCode(v.Field(i))
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && code == 0; i++ {
			code = firstErrorCode(v.Index(i))
		}
	case reflect.Int16:
		code, _ = v.Interface().(kafka.Code)
	}
	return code
}

func TestShareAPIsAuthorize(t *testing.T) {
	runShare(t, func(t *testing.T, r *shareFixture) {
		r.produce("a")
		a := r.join("a")
		check := func(key kafka.APIKey, onGroup, onTopic string, req func() codec.Message) {
			t.Helper()
			api, _ := message.Lookup(key)
			needed := allowList{onGroup + " GROUP:g", onTopic + " TOPIC:t"}
			for n, want := range []kafka.Code{kafka.GroupAuthorizationFailed, kafka.TopicAuthorizationFailed, kafka.NoError} {
				r.Authorizer = needed[:n]
				if got := firstErrorCode(reflect.ValueOf(a.send(key, api.Max, req()).message)); got != want {
					t.Errorf("%s with %v: got %s, want %s", key, needed[:n], got, want)
				}
			}
		}
		same := func(m codec.Message) func() codec.Message { return func() codec.Message { return m } }
		check(kafka.KeyShareFetch, "READ", "READ", same(&a.req))
		ack := &message.ShareAcknowledgeRequest{GroupID: new("g"), MemberID: new("a"), Topics: a.ack(0, 0, share.Accept).req.Topics}
		epochs := []int32{1, 1, 2}
		check(kafka.KeyShareAcknowledge, "READ", "READ", func() codec.Message {
			ack.ShareSessionEpoch, epochs = epochs[0], epochs[1:]
			return ack
		})
		check(kafka.KeyShareGroupDescribe, "DESCRIBE", "DESCRIBE", same(&message.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}))
		check(kafka.KeyShareGroupHeartbeat, "READ", "DESCRIBE", same(&message.ShareGroupHeartbeatRequest{
			GroupID: "g", MemberID: "a", MemberEpoch: -1, SubscribedTopicNames: []string{"t"}}))
		check(kafka.KeyDescribeShareGroupOffsets, "DESCRIBE", "DESCRIBE", same(&message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{
			{GroupID: "g", Topics: []message.DescribeShareGroupOffsetsTopic{{TopicName: "t", Partitions: []int32{0}}}}}}))
		check(kafka.KeyAlterShareGroupOffsets, "READ", "READ", same(&message.AlterShareGroupOffsetsRequest{GroupID: "g",
			Topics: []message.AlterShareGroupOffsetsTopic{{TopicName: "t", Partitions: []message.AlterShareGroupOffsetsPartition{{}}}}}))
		check(kafka.KeyDeleteShareGroupOffsets, "DELETE", "READ", same(&message.DeleteShareGroupOffsetsRequest{GroupID: "g",
			Topics: []message.DeleteShareGroupOffsetsTopic{{TopicName: "t"}}}))
	})
}

// acquireRecords is the ShareAcquireMode that acquires no more than MaxRecords (KIP-1206).
const acquireRecords = 1
