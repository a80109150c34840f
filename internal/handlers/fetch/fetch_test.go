package fetch_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/fetch/fetchsession"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/vfs"
)

// From v16, a fenced fetch returns the current leader, epoch and address (KIP-951).
func TestFencedFetchReturnsLeader(t *testing.T) {
	fs := vfs.Memory()
	NewFixture(t, OnDisk(fs)).Stop()
	r := NewFixture(t, OnDisk(fs))
	r.Cluster = r.Cluster.(*cluster.SingleNode).WithRack("a")
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	for _, version := range []int16{12, 15, 16, 18} {
		req := FetchFrom("orders", id, 0, 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = epochOf(r, t, "orders") - 1
		resp := new(message.FetchResponse)
		p.Get(kafka.KeyFetch, version, req, resp)
		leader, endpoints := resp.Responses[0].Partitions[0].CurrentLeader, resp.NodeEndpoints
		if version < 16 {
			if leader != nil || endpoints != nil {
				t.Errorf("v%d: got leader %v and endpoints %v, want none", version, leader, endpoints)
			}
			continue
		}
		if leader == nil || *leader != (message.LeaderIDAndEpoch{LeaderID: 1, LeaderEpoch: epochOf(r, t, "orders")}) {
			t.Errorf("v%d: leader %+v", version, leader)
		}
		if diff := cmp.Diff([]message.NodeEndpoint{{NodeID: 1, Host: "inside", Port: 9092, Rack: new("a")}}, endpoints); diff != "" {
			t.Errorf("v%d: %s", version, diff)
		}
	}
}

func TestFetchCodes(t *testing.T) {
	fs := vfs.Memory()
	NewFixture(t, OnDisk(fs)).Stop() // the next start has epoch 1
	r := NewFixture(t, OnDisk(fs))
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	p.Produce(13, "", id, Batch("a"))
	epoch := func(req *message.FetchRequest, epoch int32) *message.FetchRequest {
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
		return req
	}
	now := epochOf(r, t, "orders")
	for _, tt := range []struct {
		name    string
		version int16
		req     *message.FetchRequest
		want    kafka.Code
	}{
		{"unknown topic", 12, FetchFrom("other", id, 0, 0), kafka.UnknownTopicOrPartition},
		{"unknown partition", 12, FetchFrom("orders", id, 1, 0), kafka.UnknownTopicOrPartition},
		{"unknown partition by id", 13, FetchFrom("", id, 1, 0), kafka.UnknownTopicOrPartition},
		{"unknown id", 13, FetchFrom("", kafka.TopicID{9}, 0, 0), kafka.UnknownTopicID},
		{"zero id", 18, FetchFrom("orders", kafka.TopicID{}, 0, 0), kafka.UnknownTopicID},
		{"beyond the end", 12, FetchFrom("orders", id, 0, 2), kafka.OffsetOutOfRange},
		{"below the start", 12, FetchFrom("orders", id, 0, -1), kafka.OffsetOutOfRange},
		{"stale epoch", 12, epoch(FetchFrom("orders", id, 0, 0), now-1), kafka.FencedLeaderEpoch},
		{"future epoch", 12, epoch(FetchFrom("orders", id, 0, 0), now+1), kafka.UnknownLeaderEpoch},
		{"current epoch", 12, epoch(FetchFrom("orders", id, 0, 0), now), kafka.NoError},
		{"at the end", 12, FetchFrom("orders", id, 0, 1), kafka.NoError},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := r.Connect(PlainListener).FetchOne(tt.version, tt.req)
			if got.ErrorCode != tt.want {
				t.Fatalf("got %v", got.ErrorCode)
			}
			if got.Records.Bytes == nil {
				t.Error("the records are null")
			}
			failed := got.ErrorCode != kafka.NoError
			if failed && (len(got.Records.Bytes) > 0 || got.HighWatermark != -1 || got.LastStableOffset != -1 || got.LogStartOffset != -1) {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func epochOf(r *Fixture, t *testing.T, topic string) int32 {
	t.Helper()
	found, _ := r.Metadata.Image().Topic(topic)
	log, err := r.Partitions.Get(found, 0)
	if err != nil {
		t.Fatal(err)
	}
	return log.Offsets().Epoch
}

func TestFetchReturnsWholeBatches(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 2).ID
	p := r.Connect(PlainListener)
	for range 3 {
		p.Produce(13, "", id, Sized(1000))
	}
	req := ProduceTo("", id, 1, 1, Sized(1000))
	p.Send(kafka.KeyProduce, 13, req)
	fetch := func(total, each int32) (sizes []int) {
		req := FetchFrom("", id, 0, 0)
		req.MaxBytes = total
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, req.Topics[0].Partitions[0])
		req.Topics[0].Partitions[1].Partition = 1
		for i := range req.Topics[0].Partitions {
			req.Topics[0].Partitions[i].PartitionMaxBytes = each
		}
		for _, out := range p.Send(kafka.KeyFetch, 13, req).Message.(*message.FetchResponse).Responses[0].Partitions {
			sizes = append(sizes, len(out.Records.Bytes))
		}
		return sizes
	}
	for _, tt := range []struct {
		name        string
		total, each int32
		want        []int
	}{
		{"everything fits", 1 << 20, 1 << 20, []int{3000, 1000}},
		{"the first batch is larger than both limits", 10, 10, []int{1000, 0}},
		{"zero limits", 0, 0, []int{1000, 0}},
		{"negative", -1, -1, []int{1000, 0}},
		{"partition limit", 1 << 20, 2500, []int{2000, 1000}},
		{"request limit", 3500, 1 << 20, []int{3000, 0}},
		{"the second partition gets what is left", 3000, 2000, []int{2000, 1000}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, fetch(tt.total, tt.each)); diff != "" {
				t.Error(diff)
			}
		})
	}
	t.Run("inside a batch", func(t *testing.T) {
		p.Produce(13, "", id, Batch("a", "b", "c"))
		got := p.FetchOne(13, FetchFrom("", id, 0, 5))
		if diff := cmp.Diff([]string{"a", "b", "c"}, Values(t, got.Records.Bytes)); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("read committed", func(t *testing.T) {
		req := FetchFrom("", id, 0, 0)
		req.IsolationLevel = 1
		got := p.FetchOne(13, req)
		if got.AbortedTransactions == nil || len(got.AbortedTransactions) > 0 || len(got.Records.Bytes) == 0 {
			t.Errorf("aborted %v, %d bytes", got.AbortedTransactions, len(got.Records.Bytes))
		}
	})
}

func TestFetchWaits(t *testing.T) {
	for _, tt := range []struct {
		name  string
		least int32
		// after runs once per second while the fetch waits.
		after func(t *testing.T, r *Fixture, id kafka.TopicID, second int)
		want  time.Duration
		bytes int
		code  kafka.Code
	}{
		{name: "until the timeout", least: 1, want: 5 * time.Second},
		{name: "until records arrive", least: 1, want: 2 * time.Second, bytes: 600,
			after: func(t *testing.T, r *Fixture, id kafka.TopicID, second int) {
				if second == 2 {
					r.Connect(PlainListener).Produce(13, "", id, Sized(600))
				}
			}},
		{name: "until min_bytes arrive", least: 1000, want: 2 * time.Second, bytes: 1200,
			after: func(t *testing.T, r *Fixture, id kafka.TopicID, second int) {
				r.Connect(PlainListener).Produce(13, "", id, Sized(600))
			}},
		{name: "until the timeout, below min_bytes", least: 1000, want: 5 * time.Second, bytes: 600,
			after: func(t *testing.T, r *Fixture, id kafka.TopicID, second int) {
				if second == 1 {
					r.Connect(PlainListener).Produce(13, "", id, Sized(600))
				}
			}},
		{name: "until the topic is deleted", least: 1, want: 3 * time.Second, code: kafka.UnknownTopicID,
			after: func(t *testing.T, r *Fixture, id kafka.TopicID, second int) {
				if second == 3 {
					r.Commit(metadata.TopicDeleted{ID: id})
				}
			}},
		{name: "not at all", least: 0, want: 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t)
				id := r.Topic("orders", 1).ID
				start, done := time.Now(), make(chan message.FetchResponsePartition)
				go func() { done <- r.Connect(PlainListener).FetchOne(13, LongPoll(id, 0, 5*time.Second, tt.least)) }()
				for second := 1; ; second++ {
					select {
					case got := <-done:
						if took := time.Since(start); took != tt.want || len(got.Records.Bytes) != tt.bytes || got.ErrorCode != tt.code {
							t.Errorf("after %v: %d bytes, %v", took, len(got.Records.Bytes), got.ErrorCode)
						}
						return
					case <-time.After(time.Second):
						if tt.after != nil {
							tt.after(t, r, id, second)
						}
					}
				}
			})
		})
	}
}

func TestFetchSessionCodes(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	p.Produce(13, "", id, Batch("a"))
	request := func(version int16, session, epoch int32) *message.FetchResponse {
		req := FetchFrom("orders", id, 0, 0)
		req.SessionID, req.SessionEpoch = session, epoch
		return p.Send(kafka.KeyFetch, version, req).Message.(*message.FetchResponse)
	}
	open := request(13, 0, 0).SessionID
	if open == 0 {
		t.Fatal("no session")
	}
	for _, tt := range []struct {
		name           string
		version        int16
		session, epoch int32
		want           kafka.Code
		topics         int
	}{
		{"kafka-go's", 10, -1, -1, kafka.NoError, 1},
		{"librdkafka's", 11, 0, -1, kafka.NoError, 1},
		{"unknown", 13, open + 1, 5, kafka.FetchSessionIDNotFound, 0},
		{"epoch without a session", 13, 0, 1, kafka.FetchSessionIDNotFound, 0},
		{"wrong epoch", 13, open, 2, kafka.InvalidFetchSessionEpoch, 0},
		{"below version 13", 12, open, 1, kafka.FetchSessionTopicIDError, 0},
		{"right", 13, open, 1, kafka.NoError, 1},
		{"repeated epoch", 13, open, 1, kafka.InvalidFetchSessionEpoch, 0},
		{"next epoch", 13, open, 2, kafka.NoError, 1},
		{"ended", 13, open, -1, kafka.NoError, 1},
		{"gone", 13, open, 3, kafka.FetchSessionIDNotFound, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := request(tt.version, tt.session, tt.epoch)
			if got.ErrorCode != tt.want || len(got.Responses) != tt.topics {
				t.Errorf("got %v with %d topics", got.ErrorCode, len(got.Responses))
			}
			if failed := tt.want != kafka.NoError; failed && got.SessionID != 0 {
				t.Errorf("session %d in an error", got.SessionID)
			}
		})
	}
}

func TestIncrementalFetchReturnsOnlyChanges(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 3).ID
	p := r.Connect(PlainListener)
	req := FetchFrom("", id, 0, 0)
	req.SessionEpoch = 0
	for i := int32(1); i < 3; i++ {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, req.Topics[0].Partitions[0])
		req.Topics[0].Partitions[i].Partition = i
	}
	var session int32
	// next sends a request in the session and returns the partitions of the response.
	next := func(req *message.FetchRequest) (reported []int32) {
		t.Helper()
		req.SessionID = session
		resp := p.Send(kafka.KeyFetch, 13, req).Message.(*message.FetchResponse)
		if resp.ErrorCode != kafka.NoError {
			t.Fatal(resp.ErrorCode)
		}
		session = resp.SessionID
		for _, topic := range resp.Responses {
			for _, out := range topic.Partitions {
				reported = append(reported, out.PartitionIndex)
			}
		}
		return reported
	}
	expect := func(what string, got []int32, want ...int32) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	append1 := func(partition int32) {
		p.Send(kafka.KeyProduce, 13, ProduceTo("", id, partition, 1, Batch("a")))
	}
	change := func(epoch int32, partitions ...message.FetchPartition) *message.FetchRequest {
		out := &message.FetchRequest{MaxBytes: 1 << 20, SessionEpoch: epoch}
		if len(partitions) > 0 {
			out.Topics = []message.FetchTopic{{TopicID: id, Partitions: partitions}}
		}
		return out
	}
	at := func(partition int32, offset int64) message.FetchPartition {
		return message.FetchPartition{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: 1 << 20}
	}
	expect("first", next(req), 0, 1, 2)
	expect("nothing new", next(change(1)))
	append1(1)
	expect("records in one", next(change(2)), 1)
	expect("same offset", next(change(3)), 1)
	expect("advanced offset", next(change(4, at(1, 1))))
	append1(0)
	append1(1)
	expect("partition with records moves last", next(change(5)), 0, 1)
	append1(2)
	expect("second rotation", next(change(6)), 2, 0, 1)
	forget := change(7, at(0, 1))
	forget.ForgottenTopicsData = []message.FetchForgottenTopic{{TopicID: id, Partitions: []int32{1, 2, 5}}}
	expect("forgotten", next(forget))
	append1(2)
	append1(0)
	expect("one is left", next(change(8)), 0)
	r.Commit(metadata.TopicDeleted{ID: id})
	resp := p.Send(kafka.KeyFetch, 13, &message.FetchRequest{MaxBytes: 1 << 20, SessionID: session, SessionEpoch: 9}).Message.(*message.FetchResponse)
	if got := resp.Responses[0].Partitions[0].ErrorCode; got != kafka.UnknownTopicID {
		t.Errorf("deleted topic: %v", got)
	}
	last := &message.FetchRequest{MaxBytes: 1 << 20, SessionID: session, SessionEpoch: 10,
		ForgottenTopicsData: []message.FetchForgottenTopic{{TopicID: id, Partitions: []int32{0}}}}
	if resp := p.Send(kafka.KeyFetch, 13, last).Message.(*message.FetchResponse); resp.SessionID != 0 || len(resp.Responses) > 0 {
		t.Errorf("empty session was not closed: %+v", resp)
	}
	if sessions, partitions := r.Fetch.Sessions().Size(); sessions != 0 || partitions != 0 {
		t.Errorf("%d sessions with %d partitions remain", sessions, partitions)
	}
}

// An unknown partition prevents a new session and closes an existing one.
func TestFetchSessionsExcludeUnknownPartitions(t *testing.T) {
	r := NewFixture(t)
	r.Topic("orders", 2)
	p := r.Connect(PlainListener)
	request := func(session, epoch int32, topic string, partition int32) *message.FetchResponse {
		req := FetchFrom(topic, kafka.TopicID{}, partition, 0)
		req.SessionID, req.SessionEpoch, req.MaxWaitMs = session, epoch, 0
		return p.Send(kafka.KeyFetch, 12, req).Message.(*message.FetchResponse)
	}
	if got := request(0, fetchsession.InitialEpoch, strings.Repeat("x", 30_000), 0); got.SessionID != 0 || got.Responses[0].Partitions[0].ErrorCode == kafka.NoError {
		t.Errorf("unknown topic: got session %d, want 0 and an error", got.SessionID)
	}
	if got := request(0, fetchsession.InitialEpoch, "orders", 2); got.SessionID != 0 {
		t.Errorf("unknown partition: got session %d, want 0", got.SessionID)
	}
	open := request(0, fetchsession.InitialEpoch, "orders", 0).SessionID
	if got := request(open, 1, "orders", 1); got.ErrorCode != kafka.NoError {
		t.Fatalf("adding an existing partition: got %s", got.ErrorCode)
	}
	if got := request(open, 2, "nothing", 0); got.SessionID != 0 || len(got.Responses) != 2 || got.Responses[1].Partitions[0].ErrorCode != kafka.UnknownTopicOrPartition {
		t.Errorf("adding an unknown topic: got %+v", got)
	}
	code := request(open, 3, "orders", 0).ErrorCode
	if sessions, partitions := r.Fetch.Sessions().Size(); code != kafka.FetchSessionIDNotFound || sessions != 0 || partitions != 0 {
		t.Errorf("%d sessions of %d partitions are left", sessions, partitions)
	}
}

func TestFetchEndsOnDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		id := r.Topic("orders", 1).ID
		p := r.Connect(PlainListener)
		ctx, cancel := context.WithCancel(context.Background())
		p.Ctx = ctx
		failed := make(chan error)
		go func() {
			_, err := p.Try(kafka.KeyFetch, 13, LongPoll(id, 0, time.Hour, 1))
			failed <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-failed; err == nil {
			t.Error("fetch succeeded after a disconnect, want an error")
		}
	})
}

// A read stops at a segment boundary, so the fetch must not wait for min_bytes there.
func TestFetchAcrossSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		id := r.Topic("orders", 1, "segment.bytes", "1048576").ID
		for range 3 {
			Fill(t, r, id, 1, 700_000)
		}
		start := time.Now()
		got := r.Connect(PlainListener).FetchOne(13, LongPoll(id, 0, 5*time.Second, 1<<20))
		if took := time.Since(start); took > 0 || len(got.Records.Bytes) > 700_000 {
			t.Errorf("after %v: %d bytes", took, len(got.Records.Bytes))
		}
	})
}

func TestSequentialReader(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	for range 50 {
		p.Produce(13, "", id, record.NewBuilder(record.LZ4).Add(time.Now().UnixMilli(), nil, []byte("a")).Add(time.Now().UnixMilli(), nil, []byte("b")).Batch())
	}
	var got int
	for offset := int64(0); offset < 100; {
		req := FetchFrom("", id, 0, offset)
		req.Topics[0].Partitions[0].PartitionMaxBytes = 500
		n := len(Values(t, p.FetchOne(13, req).Records.Bytes))
		got, offset = got+n, offset+int64(n)
	}
	if got != 100 {
		t.Errorf("read %d records", got)
	}
}
