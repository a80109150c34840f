package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

// KeepsOffsets reports whether the brokers support kafka.KeepOffsetsTag. It fails if none responds.
func (c *Cluster) KeepsOffsets(ctx context.Context) (bool, error) {
	brokers, err := c.admin().ListBrokers(ctx)
	responded := false
	for _, b := range brokers {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "kaasd", "1"
		req.UnknownTags.Set(kafka.KeepOffsetsTag, []byte{1})
		var resp *kmsg.ApiVersionsResponse
		resp, err = req.RequestWith(ctx, c.Broker(int(b.NodeID)))
		if err != nil {
			continue // a cluster lists a failed broker for a while
		}
		supported := false
		resp.UnknownTags.Each(func(tag uint32, _ []byte) { supported = supported || tag == kafka.KeepOffsetsTag })
		if !supported {
			return false, nil
		}
		responded = true
	}
	if responded {
		return true, nil
	}
	return false, c.RequestError("the request for its API versions", err)
}

// Append writes an encoded batch, and returns its offset. It retries, so the batch must be that
// of an idempotent producer. It updates p.Leader. When ctx ends, it still awaits the response, so
// that the batch cannot arrive after the caller has gone on.
//
// Unlike a kgo producer, it can send a record that fits only when it is compressed.
func (c *Cluster) Append(ctx context.Context, p *Partition, batch record.Batch) (int64, error) {
	offsets, err := c.append(ctx, p, []kmsg.ProduceRequestTopicPartition{{Partition: p.Index, Records: batch}})
	if err != nil {
		return 0, err
	}
	return offsets[0], nil
}

// AppendAtOffsets is Append for consecutive batches that name their offsets, on a cluster that
// KeepsOffsets. It returns how many were acknowledged. kerr.OffsetOutOfRange means that the log
// ends elsewhere, perhaps because an attempt whose response was lost has stored the batch.
func (c *Cluster) AppendAtOffsets(ctx context.Context, p *Partition, batches []record.Batch) (int, error) {
	entries := make([]kmsg.ProduceRequestTopicPartition, len(batches))
	for i, b := range batches {
		entries[i] = kmsg.ProduceRequestTopicPartition{Partition: p.Index, Records: b}
		entries[i].UnknownTags.Set(kafka.KeepOffsetsTag, []byte{1})
	}
	offsets, err := c.append(ctx, p, entries)
	return len(offsets), err
}

// append returns the offsets of the entries before the first that fails.
func (c *Cluster) append(
	ctx context.Context, p *Partition, entries []kmsg.ProduceRequestTopicPartition,
) (offsets []int64, err error) {
	var deadline time.Time
	for {
		stored, err := c.produce(context.WithoutCancel(ctx), *p, entries[len(offsets):])
		offsets = append(offsets, stored...)
		if err == nil {
			return offsets, nil
		}
		if deadline.IsZero() { // the first attempt may have waited for a long throttle
			deadline = time.Now().Add(stallTimeout)
		}
		if IsFinal(err) || time.Now().After(deadline) || !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			return offsets, NeedsWrite(err, p.Topic)
		}
		c.refreshLeader(ctx, p)
	}
}

// produce is one attempt of append.
func (c *Cluster) produce(
	ctx context.Context, p Partition, entries []kmsg.ProduceRequestTopicPartition,
) (offsets []int64, err error) {
	request := fmt.Sprintf("the records of %s", p)
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: p.Topic, TopicID: p.topicID, Partitions: entries}}
	resp, err := req.RequestWith(ctx, c.Broker(int(p.Leader)))
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) != len(entries) {
		return nil, c.RequestError(request, errors.New("the response is incomplete"))
	}
	for _, r := range resp.Topics[0].Partitions {
		if err := c.responseError(request, r.ErrorCode, r.ErrorMessage); err != nil {
			return offsets, err
		}
		offsets = append(offsets, r.BaseOffset)
	}
	return offsets, nil
}

// IsFinal reports whether a broker has rejected a request, and would reject it again.
func IsFinal(err error) bool {
	code, rejected := errors.AsType[*kerr.Error](err)
	return rejected && !code.Retriable
}
