package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
)

// errOvertaken means that the target has stored another batch instead of ours.
var errOvertaken = errors.New("another batch was stored first")

// producer is an idempotent producer with its next sequence.
type producer struct {
	known    bool
	id       int64
	epoch    int16
	sequence int32
}

func producerAfter(b record.Batch) producer {
	return producer{b.ProducerID() >= 0, b.ProducerID(), b.ProducerEpoch(), (b.LastSequence() + 1) & math.MaxInt32}
}

// chooseProducers gives a producer to each partition that has none to continue. The first batch of
// an empty one may be on its way, with the ID that the killed run has used in the others.
func (c *Copy) chooseProducers(ctx context.Context) error {
	fresh := producer{known: true}
	err := await(ctx, func() (err error) {
		fresh.id, fresh.epoch, err = c.Target.ProducerID(ctx)
		return client.NeedsWrite(c.Target.RequestError("the request for a producer ID", err), c.Topics[0].Target)
	})
	earlier := fresh
	for _, p := range c.partitions {
		if p.producer.known && p.topic.unfinished {
			earlier.id, earlier.epoch = p.producer.id, p.producer.epoch
		}
	}
	for _, p := range c.partitions {
		if p.target.End == 0 {
			p.producer = earlier
		} else if !p.producer.known {
			p.producer = fresh
		}
	}
	return err
}

// send stores consecutive batches at their base offsets.
func (c *Copy) send(ctx context.Context, target *client.Partition, batches []record.Batch) error {
	for len(batches) > 0 {
		n, err := c.append(ctx, target, batches)
		batches = batches[n:]
		if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			batches, err = c.dropStored(ctx, target, batches)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// append sends one request, and returns how many batches were stored.
func (c *Copy) append(ctx context.Context, target *client.Partition, batches []record.Batch) (int, error) {
	if c.namesOffsets {
		return c.Target.AppendAtOffsets(ctx, target, batches)
	}
	b := batches[0]
	want := b.BaseOffset()
	b.Stamp(0, -1)
	defer b.Stamp(want, -1)
	offset, err := c.Target.Append(ctx, target, b)
	if err != nil {
		return 0, err
	}
	if offset != want {
		return 0, conflict{fmt.Errorf("another producer has written to %s during the copy (%s)", target, useAnotherName)}
	}
	return 1, nil
}

// dropStored waits until the target has committed what is in the way of batches. It drops those
// that are there already, as after a lost response, or else fails with errOvertaken.
func (c *Copy) dropStored(ctx context.Context, target *client.Partition, batches []record.Batch) ([]record.Batch, error) {
	var f fetched
	target.End = batches[0].NextOffset()
	if _, err := c.Target.Fetch(ctx, target, batches[0].BaseOffset(), true, f.decode); err != nil {
		return nil, err
	}
	n := 0
	for n < min(len(batches), len(f.batches)) && sameBatch(batches[n], f.batches[n]) {
		n++
	}
	if n == 0 {
		return nil, errOvertaken
	}
	return batches[n:], nil
}

// sameBatch compares all but the codec, which the broker may change.
func sameBatch(a, b record.Batch) bool {
	var sums [2]checksum
	for i, batch := range []record.Batch{a, b} {
		for r, err := range batch.Records() {
			if err != nil {
				return false
			}
			sums[i].add(r)
		}
	}
	return a.NextOffset() == b.NextOffset() && sums[0] == sums[1]
}
