package integration

import (
	"slices"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

func TestUnknownTopicIDs(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	for _, id := range []kafka.TopicID{{}, {1, 2, 3}} {
		req := produceRequest("", -1, batch(10))
		req.TopicData[0].TopicID = id
		produced := call[message.ProduceResponse](p, 13, req)
		if got := produced.Responses[0].PartitionResponses[0]; got.ErrorCode != kafka.UnknownTopicID || got.BaseOffset != -1 {
			t.Errorf("produce by id %s: %s, offset %d", id, got.ErrorCode, got.BaseOffset)
		}
		fetch := fetchRequest("", 0)
		fetch.Topics[0].TopicID = id
		fetched := call[message.FetchResponse](p, 13, fetch)
		if got := fetched.Responses[0].Partitions[0]; got.ErrorCode != kafka.UnknownTopicID {
			t.Errorf("fetch by id %s: %s", id, got.ErrorCode)
		}
	}
}

// Corrupting any byte of a batch, except the leader epoch, causes its rejection.
func TestProduceRejectsCorruptBatch(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	p := dial(t, b.Plain)
	p.newTopic("t")
	good := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte("k"), []byte("v")).Batch()
	for i := range good {
		bad := slices.Clone(good)
		bad[i] ^= 0xff
		result, _ := p.produce("t", bad)
		switch {
		case i >= 12 && i < 16: // the broker overwrites the leader epoch
			if result.ErrorCode != kafka.NoError {
				t.Errorf("byte %d: %s", i, result.ErrorCode)
			}
		case i == 22: // the transactional bit is checked before the CRC
			if result.ErrorCode != kafka.TransactionalIDAuthorizationFailed {
				t.Errorf("byte %d: %s", i, result.ErrorCode)
			}
		case result.ErrorCode != kafka.CorruptMessage && result.ErrorCode != kafka.InvalidRecord:
			t.Errorf("byte %d: %s", i, result.ErrorCode)
		}
	}
	if got := endOffset(p, "t"); got != 4 {
		t.Errorf("%d batches were stored, want 4", got)
	}
}

// Each partition needs exactly one v2 batch, and errors are reported per partition.
func TestOneBatchPerPartition(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.newTopic("t")
	old := batch(10)
	old[16] = 1
	zstd := record.NewBuilder(record.Zstd).Add(time.Now().UnixMilli(), nil, []byte("v")).Batch()
	for _, c := range []struct {
		name    string
		version int16
		records record.Batch
		code    kafka.Code
	}{
		{"two batches", 9, slices.Concat(batch(10), batch(10)), kafka.InvalidRecord},
		{"no batch", 9, record.Batch{}, kafka.InvalidRecord},
		{"half a batch", 9, batch(10)[:40], kafka.InvalidRecord},
		{"magic 1", 3, old, kafka.InvalidRecord},
		{"zstd before version 7", 6, zstd, kafka.UnsupportedCompressionType},
		{"zstd", 7, zstd, kafka.NoError},
	} {
		t.Run(c.name, func(t *testing.T) {
			p.t = t
			req := produceRequest("t", -1, c.records)
			req.TopicData = append(req.TopicData, produceRequest("none", -1, batch(10)).TopicData...)
			resp := call[message.ProduceResponse](p, c.version, req)
			if got := resp.Responses[0].PartitionResponses[0].ErrorCode; got != c.code {
				t.Errorf("got %s, want %s", got, c.code)
			}
			if got := resp.Responses[1].PartitionResponses[0].ErrorCode; got != kafka.UnknownTopicOrPartition {
				t.Errorf("the other topic: %s", got)
			}
		})
	}
}
