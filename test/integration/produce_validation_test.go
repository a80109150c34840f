package integration

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

func TestListOffsetsFindsBatchProducedWithoutMaxTimestamp(t *testing.T) {
	t.Parallel()
	for _, validate := range []string{"true", "false"} {
		b := brokertest.Start(t, func(c *broker.Config) { c.Properties = map[string]string{"log.validate.records": validate} })
		p := dial(t, b.Plain)
		p.newTopic("t")
		now := time.Now().UnixMilli()
		unset := record.NewBuilder(record.Gzip).Add(now, nil, nil).Add(now+5, nil, nil).Batch()
		binary.BigEndian.PutUint64(unset[35:], 1<<64-1)
		binary.BigEndian.PutUint32(unset[17:], unset.Sum())
		if got, _ := p.produce("t", unset); got.ErrorCode != kafka.NoError {
			t.Fatal(got.ErrorCode)
		}
		p.send(1, &message.ListOffsetsRequest{ReplicaID: -1, Topics: []message.ListOffsetsTopic{
			{Name: "t", Partitions: []message.ListOffsetsPartition{{Timestamp: now + 1}}},
		}})
		var resp message.ListOffsetsResponse
		p.read(&resp)
		if got := resp.Topics[0].Partitions[0].Offset; got != 1 {
			t.Errorf("log.validate.records=%s: offset = %d, want 1", validate, got)
		}
	}
}

func TestDecompressionBudgetFollowsMemoryLimit(t *testing.T) {
	t.Parallel()
	// One raw snappy block needs all of its 9 MiB in memory.
	plain := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 9<<20)).Batch()
	large := append(plain[:record.HeaderSize:record.HeaderSize], snappy.Encode(nil, plain[record.HeaderSize:])...)
	binary.BigEndian.PutUint32(large[8:], uint32(len(large)-record.LogOverhead))
	binary.BigEndian.PutUint16(large[21:], uint16(record.Snappy))
	binary.BigEndian.PutUint32(large[17:], large.Sum())
	for memoryLimit, want := range map[int64]kafka.Code{64 << 20: kafka.InvalidRecord, 4 << 30: kafka.NoError} {
		p := dial(t, brokertest.Start(t, func(c *broker.Config) { c.MemoryLimit = memoryLimit }).Plain)
		p.newTopic("t")
		if got, _ := p.produce("t", large); got.ErrorCode != want {
			t.Errorf("memory.limit=%d: got %s, want %s", memoryLimit, got.ErrorCode, want)
		}
	}
}
