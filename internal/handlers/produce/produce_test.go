package produce_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/internal/storage/storagetest"
)

func TestProduceThenFetchInEveryVersion(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	for v := int16(3); v <= 13; v++ {
		got := p.Produce(v, "orders", id, Batch("a", "b"))
		want := message.ProduceResponsePartition{BaseOffset: 2 * int64(v-3), LogAppendTimeMs: -1, LogStartOffset: 0}
		if v < 5 {
			want.LogStartOffset = -1
		}
		if v >= 8 {
			want.RecordErrors = []message.ProduceResponseRecordError{}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("v%d: %s", v, diff)
		}
	}
	for v := int16(4); v <= 18; v++ {
		got := p.FetchOne(v, FetchFrom("orders", id, 0, 20))
		if got.ErrorCode != kafka.NoError || got.HighWatermark != 22 || got.LastStableOffset != 22 || got.PreferredReadReplica != -1 {
			t.Errorf("v%d: %+v", v, got)
		}
		if diff := cmp.Diff([]string{"a", "b"}, Values(t, got.Records.Bytes)); diff != "" {
			t.Errorf("v%d: %s", v, diff)
		}
		if v >= 12 && got.AbortedTransactions != nil {
			t.Errorf("v%d: aborted transactions %v, want null", v, got.AbortedTransactions)
		}
	}
}

func TestProduceCodes(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	small := r.Topic("small", 1, "max.message.bytes", "100").ID
	internal := r.Topic("__consumer_offsets", 1).ID
	bad := Batch("a")
	bad[len(bad)-1]++
	late := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, nil).Add(time.Now().Add(2*time.Hour).UnixMilli(), nil, nil).Batch()
	transactional := Batch("a")
	transactional[22] |= 1 << 4
	updateCRC(transactional)
	with := func(req *message.ProduceRequest, txn string) *message.ProduceRequest {
		req.TransactionalID = &txn
		return req
	}
	for _, tt := range []struct {
		name    string
		version int16
		req     *message.ProduceRequest
		want    kafka.Code
	}{
		{"acks 2", 9, ProduceTo("orders", id, 0, 2, Batch("a")), kafka.InvalidRequiredAcks},
		{"acks -2", 13, ProduceTo("orders", id, 0, -2, Batch("a")), kafka.InvalidRequiredAcks},
		{"unknown topic", 12, ProduceTo("other", id, 0, 1, Batch("a")), kafka.UnknownTopicOrPartition},
		{"unknown partition", 13, ProduceTo("", id, 1, 1, Batch("a")), kafka.UnknownTopicOrPartition},
		{"negative partition", 9, ProduceTo("orders", id, -1, 1, Batch("a")), kafka.UnknownTopicOrPartition},
		{"unknown id", 13, ProduceTo("", kafka.TopicID{9}, 0, 1, Batch("a")), kafka.UnknownTopicID},
		{"zero id", 13, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")), kafka.UnknownTopicID},
		{"internal", 13, ProduceTo("", internal, 0, 1, Batch("a")), kafka.InvalidTopic},
		{"the metadata log", 9, ProduceTo("__kaasd_metadata", id, 0, 1, Batch("a")), kafka.UnknownTopicOrPartition},
		{"zstd before v7", 6, ProduceTo("orders", id, 0, 1, record.NewBuilder(record.Zstd).Add(0, nil, nil).Batch()), kafka.UnsupportedCompressionType},
		{"zstd", 7, ProduceTo("orders", id, 0, 1, record.NewBuilder(record.Zstd).Add(0, nil, nil).Batch()), kafka.NoError},
		{"too large", 9, ProduceTo("small", small, 0, 1, Sized(150)), kafka.MessageTooLarge},
		{"checksum", 9, ProduceTo("orders", id, 0, 1, bad), kafka.CorruptMessage},
		{"null", 7, ProduceTo("orders", id, 0, 1, nil), kafka.InvalidRecord},
		{"empty", 9, ProduceTo("orders", id, 0, 1, []byte{}), kafka.InvalidRecord},
		{"two batches", 9, ProduceTo("orders", id, 0, 1, append(Batch("a"), Batch("b")...)), kafka.InvalidRecord},
		{"future timestamp", 9, ProduceTo("orders", id, 0, 1, late), kafka.InvalidTimestamp},
		{"transactional without id", 9, ProduceTo("orders", id, 0, 1, transactional), kafka.TransactionalIDAuthorizationFailed},
		{"transactional", 9, with(ProduceTo("orders", id, 0, 1, transactional), "t"), kafka.InvalidTxnState},
	} {
		t.Run(tt.name, func(t *testing.T) {
			resp := r.Connect(PlainListener).Send(kafka.KeyProduce, tt.version, tt.req).Message.(*message.ProduceResponse)
			got := resp.Responses[0].PartitionResponses[0]
			if got.ErrorCode != tt.want || got.Index != tt.req.TopicData[0].PartitionData[0].Index {
				t.Errorf("got %v for partition %d", got.ErrorCode, got.Index)
			}
			if (got.BaseOffset == -1) != (tt.want != kafka.NoError) {
				t.Errorf("base offset %d with %v", got.BaseOffset, got.ErrorCode)
			}
			if tt.version >= 8 && (got.ErrorMessage == nil) != (tt.want == kafka.NoError) {
				t.Errorf("message %v", got.ErrorMessage)
			}
		})
	}
	t.Run("record errors", func(t *testing.T) {
		got := r.Connect(PlainListener).Produce(9, "orders", id, late)
		if len(got.RecordErrors) != 1 || got.RecordErrors[0].BatchIndex != 1 || *got.RecordErrors[0].BatchIndexErrorMessage == "" {
			t.Errorf("got %+v", got.RecordErrors)
		}
	})
	t.Run("admin client ID", func(t *testing.T) {
		p := r.Connect(PlainListener)
		p.ClientID = "__admin_client"
		if got := p.Produce(13, "", internal, Batch("a")); got.ErrorCode != kafka.NoError {
			t.Errorf("got %v", got.ErrorCode)
		}
	})
}

// updateCRC recomputes the checksum of a modified batch.
func updateCRC(b record.Batch) { binary.BigEndian.PutUint32(b[17:], b.Sum()) }

func TestProduceErrorsStayInTheirPartition(t *testing.T) {
	r := NewFixture(t)
	r.Topic("orders", 2)
	req := &message.ProduceRequest{Acks: 1, TopicData: []message.ProduceTopic{
		{Name: "orders", PartitionData: []message.ProducePartition{
			{Index: 1, Records: codec.Records{Bytes: Batch("a")}}, {Index: 7, Records: codec.Records{Bytes: Batch("b")}},
			{Index: 0, Records: codec.Records{}}, {Index: 1, Records: codec.Records{Bytes: Batch("c")}}}},
		{Name: "other", PartitionData: []message.ProducePartition{{Index: 3, Records: codec.Records{Bytes: Batch("d")}}}},
	}}
	resp := r.Connect(PlainListener).Send(kafka.KeyProduce, 9, req).Message.(*message.ProduceResponse)
	type line struct {
		topic     string
		partition int32
		code      kafka.Code
		base      int64
	}
	var got []line
	for _, tr := range resp.Responses {
		for _, pr := range tr.PartitionResponses {
			got = append(got, line{tr.Name, pr.Index, pr.ErrorCode, pr.BaseOffset})
		}
	}
	want := []line{
		{"orders", 1, kafka.NoError, 0}, {"orders", 7, kafka.UnknownTopicOrPartition, -1}, {"orders", 0, kafka.InvalidRecord, -1},
		{"orders", 1, kafka.NoError, 1}, {"other", 3, kafka.UnknownTopicOrPartition, -1},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(line{})); diff != "" {
		t.Error(diff)
	}
}

func TestProduceWithAcksZero(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	good := p.Send(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 0, Batch("a")))
	if good.Message != nil || good.Close {
		t.Errorf("acks=0: response %v, close %v", good.Message, good.Close)
	}
	if got := Values(t, p.FetchOne(12, FetchFrom("orders", id, 0, 0)).Records.Bytes); len(got) != 1 {
		t.Errorf("stored %q", got)
	}
	bad := p.Send(kafka.KeyProduce, 9, ProduceTo("other", id, 0, 0, Batch("a")))
	if bad.Message != nil || !bad.Close {
		t.Errorf("acks=0 to an unknown topic: response %v, close %v", bad.Message, bad.Close)
	}
}

func TestProduceSequences(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	for _, s := range []struct {
		producer int64
		epoch    int16
		sequence int32
		want     kafka.Code
		base     int64
	}{
		{1, 0, 0, kafka.NoError, 0},
		{1, 0, 1, kafka.NoError, 1},
		{1, 0, 0, kafka.NoError, 0}, // duplicate
		{1, 0, 5, kafka.OutOfOrderSequenceNumber, -1},
		{1, 1, 0, kafka.NoError, 2},
		{1, 0, 2, kafka.InvalidProducerEpoch, -1},
		{2, 0, math.MaxInt32, kafka.NoError, 3}, // a new producer may start at any sequence
		{2, 0, 0, kafka.NoError, 4},
	} {
		b := record.NewBuilder(record.None).Producer(s.producer, s.epoch, s.sequence).Add(time.Now().UnixMilli(), nil, nil).Batch()
		got := p.Produce(9, "orders", id, b)
		if got.ErrorCode != s.want || got.BaseOffset != s.base {
			t.Errorf("sequence %+v: %v at %d", s, got.ErrorCode, got.BaseOffset)
		}
	}
}

func TestProduceAppendTime(t *testing.T) {
	for c := record.None; c <= record.Zstd; c++ {
		r := NewFixture(t)
		id := r.Topic("orders", 1, "message.timestamp.type", "LogAppendTime").ID
		p := r.Connect(PlainListener)
		before := time.Now().UnixMilli()
		got := p.Produce(13, "", id, record.NewBuilder(c).Add(1, nil, []byte("a")).Batch())
		if got.LogAppendTimeMs < before || got.LogAppendTimeMs > time.Now().UnixMilli() {
			t.Fatalf("%v: append time %d", c, got.LogAppendTimeMs)
		}
		stored := record.Batch(p.FetchOne(12, FetchFrom("orders", id, 0, 0)).Records.Bytes)
		if err := stored.Check(); err != nil || !stored.AppendTime() || stored.Codec() != c || stored.MaxTimestamp() != got.LogAppendTimeMs {
			t.Errorf("%v: stored as %v, append time %v %d: %v", c, stored.Codec(), stored.AppendTime(), stored.MaxTimestamp(), err)
		}
	}
}

func TestProduceRecompresses(t *testing.T) {
	r := NewFixture(t)
	for name, want := range map[string]record.Codec{"producer": record.Gzip, "uncompressed": record.None, "zstd": record.Zstd, "gzip": record.Gzip, "snappy": record.Snappy, "lz4": record.LZ4} {
		id := r.Topic("t-"+name, 1, "compression.type", name).ID
		p := r.Connect(PlainListener)
		got := p.Produce(13, "", id, record.NewBuilder(record.Gzip).Add(time.Now().UnixMilli(), nil, []byte("value")).Batch())
		if got.ErrorCode != kafka.NoError {
			t.Fatalf("%s: %v", name, got.ErrorCode)
		}
		stored := p.FetchOne(13, FetchFrom("", id, 0, 0)).Records.Bytes
		if codec := record.Batch(stored).Codec(); codec != want {
			t.Errorf("%s: stored as %v", name, codec)
		}
		if diff := cmp.Diff([]string{"value"}, Values(t, stored)); diff != "" {
			t.Error(diff)
		}
	}
	t.Run("size is checked after recompression", func(t *testing.T) {
		id := r.Topic("plain", 1, "compression.type", "uncompressed", "max.message.bytes", "200").ID
		b := record.NewBuilder(record.Gzip).Add(time.Now().UnixMilli(), nil, make([]byte, 1000)).Batch()
		if got := r.Connect(PlainListener).Produce(13, "", id, b); got.ErrorCode != kafka.MessageTooLarge {
			t.Errorf("%d bytes compressed: %v", len(b), got.ErrorCode)
		}
	})
}

func TestProduceWaitsForCommit(t *testing.T) { synctest.Test(t, testProduceWaitsForCommit) }

func testProduceWaitsForCommit(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.CommitDelay = 100 * time.Millisecond })
	defer time.Sleep(time.Second) // lets the last commit finish
	a, b := r.Topic("a", 1).ID, r.Topic("b", 1).ID
	req := ProduceTo("", a, 0, 1, Batch("a"))
	req.TopicData = append(req.TopicData, ProduceTo("", b, 0, 1, Batch("b")).TopicData...)
	p := r.Connect(PlainListener)
	got := p.Send(kafka.KeyProduce, 13, req)
	if got.Wait == nil || got.Alone {
		t.Fatalf("wait %v, alone %v", got.Wait != nil, got.Alone)
	}
	for _, id := range []kafka.TopicID{a, b} {
		if out := p.FetchOne(13, FetchFrom("", id, 0, 0)); out.HighWatermark != 1 {
			t.Errorf("high watermark %d after the wait", out.HighWatermark)
		}
	}
	if got := p.Send(kafka.KeyProduce, 13, ProduceTo("", a, 0, 0, Batch("c"))); got.Wait == nil {
		t.Error("acks=0 does not wait for the commit")
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	p.Ctx = ended
	if got, err := p.Try(kafka.KeyProduce, 13, ProduceTo("", a, 0, 1, Batch("d"))); err == nil && got.Message == nil {
		t.Error("a canceled wait returned neither a response nor an error")
	}
}

func TestUnknownProduceOutcomeClosesConnection(t *testing.T) {
	for fault, want := range map[storagetest.Fault]error{
		{Delay: 900 * time.Millisecond}:                            nil,
		{Delay: 1100 * time.Millisecond}:                           context.DeadlineExceeded,
		{Delay: time.Millisecond, Outcome: storagetest.FailStored}: storagetest.ErrCommit,
	} {
		WithRemote(t, fault, func(t *testing.T, r *Fixture, _ *FakeRemote) {
			p := r.Connect(PlainListener)
			if p.Send(kafka.KeyProduce, 12, ProduceTo("t", kafka.TopicID{}, 0, 0, Batch("a"))).Wait != nil {
				t.Error("acks=0 waits for the commit")
			}
			req := &server.Request{Frame: p.Frame(kafka.KeyProduce, 12, ProduceTo("t", kafka.TopicID{}, 0, 1, Batch("b"))), Received: time.Now()}
			resp, err := p.Session.Serve(t.Context(), req)
			if err != nil || resp.WaitBytes == 0 {
				t.Fatalf("got error %v and a wait that holds %d bytes, want no error and some bytes", err, resp.WaitBytes)
			}
			if err := resp.Wait(t.Context()); !errors.Is(err, want) {
				t.Errorf("%+v: got %v, want %v", fault, err, want)
			}
		})
	}
}
