package fetch_test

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
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

func TestShareFetchSendsOnlyAcquiredBatches(t *testing.T) {
	runShare(t, func(t *testing.T, r *ShareFixture) {
		r.Produce("abc", "def", "ghi")
		a, b := r.Join("a"), r.Join("b")
		a.Req.MaxRecords, b.Req.MaxRecords, b.Req.ShareAcquireMode = 2, 4, acquireRecords
		a.Expect("0-2x1")
		b.Expect("3-6x1")
		a.Req.MaxRecords = 500
		resp := a.Ack(0, 2, share.Accept, share.Release, share.Reject).Expect("1-1x2")
		if got := strings.Join(Values(t, resp.Responses[0].Partitions[0].Records.Bytes), ""); got != "abc" {
			t.Errorf("got records %q, want abc", got)
		}
		a.Expect("7-8x1")
		r.ExpectProgress(1, 7)
	})
}

func TestShareFetchPassesGapsWithinBatches(t *testing.T) {
	for _, c := range []record.Codec{record.None, record.Gzip} {
		runShare(t, func(t *testing.T, r *ShareFixture) {
			r.ProduceSparse(c, 0, 20, 100, 100, 100_000, 50)
			r.ProduceSparse(c, 100_310, 1, 0, 0)
			r.ProduceSparse(c, 100_311, 1, 1, 1)
			a := r.Join("a")
			a.Req.MaxRecords, a.Req.ShareAcquireMode = 15, acquireRecords
			a.Expect("100-114x1")
			a.Ack(100, 114, share.Accept).Expect("115-119x1 220-229x1")
			a.Ack(115, 119, share.Accept).Ack(220, 229, share.Accept).Expect("230-239x1")
			a.Ack(230, 239, share.Accept).Expect("100240-100254x1")
			a.Ack(100_240, 100_254, share.Accept).Expect("100255-100259x1")
			resp := a.Ack(100_255, 100_259, share.Accept).Expect("100310-100310x1 100312-100312x1")
			if got := len(Values(t, resp.Responses[0].Partitions[0].Records.Bytes)); got != 2 {
				t.Errorf("got %d records, want only those of the last two batches", got)
			}
			a.Ack(100_310, 100_310, share.Accept).Ack(100_312, 100_312, share.Accept).Expect("")
			r.ExpectProgress(100_314, 0)
		})
	}
}

// A gap does not end a batch at the lock limit, or the member would get the batch several times.
func TestShareFetchCompletesABatchWithGaps(t *testing.T) {
	runShare(t, func(t *testing.T, r *ShareFixture) {
		r.ProduceSparse(record.None, 0, 2, 1_000_000, 10_000, 1_000_000, 0)
		a := r.Join("a")
		a.Req.MaxRecords = 1
		a.Expect("1000000-1000001x1 1010002-1010003x1")
		a.Ack(1_000_000, 1_000_001, share.Accept).Ack(1_010_002, 1_010_003, share.Accept).Expect("2010004-2010005x1")
	})
}

func TestShareLastAttemptIsAloneAndFinal(t *testing.T) {
	runShare(t, func(_ *testing.T, r *ShareFixture) {
		r.Configure("share.delivery.count.limit", "3")
		r.Produce("ab")
		a := r.Join("a")
		a.Expect("0-1x1")
		a.Ack(0, 1, share.Release).Expect("0-1x2")
		a.Ack(0, 1, share.Release).Expect("0-0x3")
		a.Ack(0, 0, share.Release).Expect("1-1x3")
		time.Sleep(31 * time.Second)
		a.Expect("")
		r.ExpectProgress(2, 0)
	})
}

func TestShareFetchWakes(t *testing.T) {
	for name, test := range map[string]struct {
		event func(*ShareFixture, *ShareMember)
		delay time.Duration
		want  string
	}{
		"append":     {func(r *ShareFixture, _ *ShareMember) { r.Produce("b") }, time.Second, "1-1x1"},
		"release":    {func(_ *ShareFixture, a *ShareMember) { a.Ack(0, 0, share.Release).Expect("") }, time.Second, "0-0x2"},
		"disconnect": {func(_ *ShareFixture, a *ShareMember) { a.Session.End() }, time.Second, "0-0x2"},
		"expiry":     {func(*ShareFixture, *ShareMember) {}, 30 * time.Second, "0-0x2"},
		"renewal":    {func(_ *ShareFixture, a *ShareMember) { a.Renew(0, 0, "") }, 31 * time.Second, "0-0x2"},
		"disabled renewal": {func(r *ShareFixture, a *ShareMember) {
			r.Configure("share.renew.acknowledge.enable", "false")
			a.Renew(0, 0, "INVALID_RECORD_STATE")
		}, 30 * time.Second, "0-0x2"},
		"topic deletion": {func(r *ShareFixture, _ *ShareMember) {
			r.Coordinator.DropTopics(time.Now(), r.ID)
			r.Commit(metadata.TopicDeleted{ID: r.ID})
		}, time.Second, "UNKNOWN_TOPIC_OR_PARTITION"},
	} {
		t.Run(name, func(t *testing.T) {
			runShare(t, func(_ *testing.T, r *ShareFixture) {
				r.Produce("a")
				a, b := r.Join("a"), r.Join("b")
				a.Expect("0-0x1")
				a.Req.MaxRecords = 0
				time.AfterFunc(time.Second, func() { test.event(r, a) })
				b.ExpectAfter(test.delay, test.want)
				time.Sleep(time.Second) // lets the event finish
			})
		})
	}
}

func TestShareFetchWaitsForMinBytes(t *testing.T) {
	runShare(t, func(_ *testing.T, r *ShareFixture) {
		r.Produce("a")
		a := r.Join("a")
		a.Req.MinBytes = 100
		time.AfterFunc(time.Second, func() { r.Produce("b") })
		a.ExpectAfter(time.Second, "0-1x1")
	})
}

func TestShareLockLimit(t *testing.T) {
	runShare(t, func(_ *testing.T, r *ShareFixture) {
		r.Configure("share.partition.max.record.locks", "100")
		r.Produce(slices.Repeat([]string{strings.Repeat("x", 60)}, 3)...)
		a, b := r.Join("a"), r.Join("b")
		a.Expect("0-119x1")
		time.Sleep(time.Second)
		a.ExpectAfter(time.Second, "") // its own locks block it
		a.Req.MaxRecords = 0
		time.AfterFunc(5*time.Second, func() { a.Ack(0, 59, share.Accept).Expect("") })
		b.ExpectAfter(5*time.Second, "120-179x1")
		time.Sleep(time.Second)
	})
}

func TestShareSessionLimit(t *testing.T) {
	runShare(t, func(_ *testing.T, r *ShareFixture) {
		a, b := r.Join("a"), r.Join("b")
		a.Expect("")
		b.ExpectAfter(100*time.Second, "SHARE_SESSION_LIMIT_REACHED")
		a.Session.End()
		b.Expect("")
	}, func(s *Setup) { s.Properties = map[string]string{"group.share.max.share.sessions": "1"} })
}

func TestShareOffsetReset(t *testing.T) {
	for reset, want := range map[string]string{"earliest": "0-1x1", "latest": "", "by_duration:PT90S": "1-1x1", "by_duration:PT1S": ""} {
		runShare(t, func(_ *testing.T, r *ShareFixture) {
			r.Configure("share.auto.offset.reset", reset)
			for range 2 {
				r.Produce("a")
				time.Sleep(time.Minute)
			}
			a := r.Join("a")
			a.Expect(want)
			r.Produce("b")
			a.Expect("2-2x1")
		})
	}
}

func TestShareFollowsTopicChanges(t *testing.T) {
	runShare(t, func(_ *testing.T, r *ShareFixture) {
		r.Produce("ab")
		r.Join("a").Expect("0-1x1")
		r.Commit(metadata.TopicDeleted{ID: r.ID})
		r.ID = r.Topic("t", 1).ID
		r.Produce("c", "d")
		b := r.Join("b")
		b.Req.MaxRecords = 1
		b.Expect("0-0x1") // a recreated topic starts afresh

		r.Configure("share.auto.offset.reset", "latest")
		r.Commit(metadata.PartitionsAdded{ID: r.ID, Partitions: 2})
		b.Send(kafka.KeyProduce, 13, ProduceTo("", r.ID, 1, -1, Batch("x", "y", "z")))
		b.Add(r.ID, 1)
		b.Expect("0-2x1") // a new partition is read from its start, and has the next turn
		b.Expect("1-1x1")
	})
}

func TestShareIsolationLevel(t *testing.T) {
	for level, want := range map[string][2]string{"read_committed": {"", "1-1x1"}, "read_uncommitted": {"0-1x1", ""}} {
		runShare(t, func(t *testing.T, r *ShareFixture) {
			r.Configure("share.isolation.level", level)
			a := r.Join("a")
			a.Expect("")
			log, _ := r.Store.Lookup(kafka.TopicPartition{Topic: "t"}, r.ID)
			for producer := range int64(2) {
				b := record.NewBuilder(record.None).Producer(producer, 0, 0).Transactional().Add(0, nil, nil).Batch()
				guard, _ := log.TxnGuard(b)
				if _, err := log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard}); err != nil {
					t.Fatal(err)
				}
			}
			a.Expect(want[0])
			for producer := range int64(2) {
				if _, err := log.AppendMarker(storage.Marker{ProducerID: producer, Commit: producer == 1, Before: 2}, time.Now()); err != nil {
					t.Fatal(err)
				}
			}
			a.Expect(want[1])
			a.Ack(0, 1, share.Accept).Expect("")
			r.ExpectProgress(4, 0)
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
	runShare(t, func(t *testing.T, r *ShareFixture) {
		r.Produce("a")
		a := r.Join("a")
		check := func(key kafka.APIKey, onGroup, onTopic string, req func() codec.Message) {
			t.Helper()
			api, _ := message.Lookup(key)
			needed := AllowList{onGroup + " GROUP:g", onTopic + " TOPIC:t"}
			for n, want := range []kafka.Code{kafka.GroupAuthorizationFailed, kafka.TopicAuthorizationFailed, kafka.NoError} {
				r.Authorizer = needed[:n]
				if got := firstErrorCode(reflect.ValueOf(a.Send(key, api.Max, req()).Message)); got != want {
					t.Errorf("%s with %v: got %s, want %s", key, needed[:n], got, want)
				}
			}
		}
		same := func(m codec.Message) func() codec.Message { return func() codec.Message { return m } }
		check(kafka.KeyShareFetch, "READ", "READ", same(&a.Req))
		ack := &message.ShareAcknowledgeRequest{GroupID: new("g"), MemberID: new("a"), Topics: a.Ack(0, 0, share.Accept).Req.Topics}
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
