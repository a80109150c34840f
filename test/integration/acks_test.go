package integration

import (
	"fmt"
	"slices"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// After 1,000 pipelined acks=0 requests in all versions, the first response on the
// connection belongs to the next request.
func TestAcksZeroSendsNoResponse(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	p, reader := dial(t, b.Plain), dial(t, b.Plain)
	id := p.newTopic("t")
	var all []byte
	for i := range 1000 {
		req := produceRequest("t", 0, batch(10))
		req.TopicData[0].TopicID = id
		all = append(all, p.frame(int16(3+i%11), req)...)
	}
	p.writeRaw(all)
	p.send(9, produceRequest("t", -1, batch(10)))
	// One timeout for all requests would depend on the machine's speed.
	for stored := int64(50); stored <= 1000; stored += 50 {
		eventually(t, fmt.Sprint(stored, " records are stored"), func() bool { return endOffset(reader, "t") >= stored })
	}
	var resp message.ProduceResponse
	p.read(&resp)
	if result := resp.Responses[0].PartitionResponses[0]; result.ErrorCode != kafka.NoError || result.BaseOffset != 1000 {
		t.Errorf("acknowledged produce: %s at offset %d, want offset 1000", result.ErrorCode, result.BaseOffset)
	}
	p.versions()
}

// Closing the connection is the only way to report an error with acks=0. Valid
// partitions of the request are still appended.
func TestAcksZeroErrorClosesConnection(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	client.newTopic("t")
	client.newTopic("small", topicConfig("max.message.bytes", "1000"))
	broken := batch(10)
	broken[len(broken)-1]++
	byID := func(id kafka.TopicID) *message.ProduceRequest {
		req := produceRequest("", 0, batch(10))
		req.TopicData[0].TopicID = id
		return req
	}
	second := produceRequest("t", 0, batch(10))
	second.TopicData[0].PartitionData = append(second.TopicData[0].PartitionData, message.ProducePartition{Index: 7})
	for i, c := range []struct {
		name    string
		version int16
		req     *message.ProduceRequest
		stored  int64
	}{
		{"unknown topic", 3, produceRequest("none", 0, batch(10)), 0},
		{"valid and unknown partition", 9, second, 1},
		{"unknown id", 13, byID(kafka.TopicID{9}), 0},
		{"zero id", 13, byID(kafka.TopicID{}), 0},
		{"bad CRC", 9, produceRequest("t", 0, broken), 0},
		{"too large", 9, produceRequest("small", 0, batch(2000)), 0},
		{"two batches", 9, produceRequest("t", 0, slices.Concat(batch(10), batch(10))), 0},
		{"first sequence of a producer", 9, produceRequest("t", 0, idempotentBatch(77, 0, 40)), 2},
		{"out-of-order sequence", 9, produceRequest("t", 0, idempotentBatch(77, 0, 60)), 0},
		{"transactional", 9, produceRequest("t", 0, transactionalBatch()), 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := dial(t, b.Plain)
			before := endOffset(client.rawClient, "t")
			p.writeRaw(p.frame(c.version, c.req))
			if i == 7 { // a new producer may start at any sequence
				p.versions()
			} else {
				p.expectClosed()
			}
			if got := endOffset(client.rawClient, "t") - before; got != c.stored {
				t.Errorf("%d records were stored, want %d", got, c.stored)
			}
			client.expectServed(t)
		})
	}
}

// transactionalBatch returns a batch with the transactional attribute set.
func transactionalBatch() record.Batch {
	b := idempotentBatch(5, 0, 0)
	b[22] |= 1 << 4
	updateCRC(b)
	return b
}
