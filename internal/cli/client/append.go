package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/ctxtime"
)

// Append writes an encoded batch, and returns its offset. It retries, so the batch must be that
// of an idempotent producer. It updates p.Leader. When ctx ends, it still awaits the response, so
// that the batch cannot arrive after the caller has gone on.
//
// Unlike a kgo producer, it can send a record that fits only when it is compressed.
func (c *Cluster) Append(ctx context.Context, p *Partition, batch []byte) (int64, error) {
	request := fmt.Sprintf("the records of %s", p)
	var deadline time.Time
	for {
		r, err := c.produce(context.WithoutCancel(ctx), *p, batch)
		if err != nil {
			err = c.RequestError(request, err)
		} else {
			err = c.responseError(request, r.ErrorCode, r.ErrorMessage)
		}
		if err == nil {
			return r.BaseOffset, nil
		}
		if deadline.IsZero() { // the first attempt may have waited for a long throttle
			deadline = time.Now().Add(stallTimeout)
		}
		if IsFinal(err) || time.Now().After(deadline) || !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			return 0, NeedsWrite(err, p.Topic)
		}
		c.refreshLeader(ctx, p)
	}
}

func (c *Cluster) produce(ctx context.Context, p Partition, batch []byte) (*kmsg.ProduceResponseTopicPartition, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: p.Topic, TopicID: p.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Index, Records: batch}},
	}}
	resp, err := req.RequestWith(ctx, c.Broker(int(p.Leader)))
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return nil, errors.New("the response is empty")
	}
	return &resp.Topics[0].Partitions[0], nil
}

// IsFinal reports whether a broker has rejected a request, and would reject it again.
func IsFinal(err error) bool {
	code, rejected := errors.AsType[*kerr.Error](err)
	return rejected && !code.Retriable
}
