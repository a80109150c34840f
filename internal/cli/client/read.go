package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
	"kaasd/internal/ctxtime"
)

const fetchBytes = 1 << 20

// stallTimeout limits the time for which Read neither advances nor is throttled.
var stallTimeout = 30 * time.Second

var decompressor = kgo.DefaultDecompressor()

// Read yields the records of a partition from an offset up to p.Stable, without those of
// aborted transactions. With uncommitted set, it yields all records up to p.End. An error
// is the last element.
//
// It sends its own Fetch requests, because a kgo consumer does not tell when it has
// passed an offset whose record was aborted or compacted away.
func (c *Cluster) Read(ctx context.Context, p Partition, from int64, uncommitted bool) iter.Seq2[*kgo.Record, error] {
	end := p.Stable
	isolation := kgo.ReadCommitted()
	if uncommitted {
		end = p.End
		isolation = kgo.ReadUncommitted()
	}
	return func(yield func(*kgo.Record, error) bool) {
		for offset := from; offset < end; {
			var records []*kgo.Record
			next, err := c.Fetch(ctx, &p, offset, uncommitted, func(data *kmsg.FetchResponseTopicPartition) (int64, error) {
				opts := kgo.ProcessFetchPartitionOpts{Topic: p.Topic, Partition: p.Index, Offset: offset, IsolationLevel: isolation}
				decoded, next := kgo.ProcessFetchPartition(opts, data, decompressor, nil)
				records = decoded.Records
				return next, decoded.Err
			})
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range records {
				if r.Offset >= end || !yield(r, nil) {
					return
				}
			}
			offset = next
		}
	}
}

// Decoder takes the batches of a response, and returns the offset after those that it could decode.
type Decoder func(*kmsg.FetchResponseTopicPartition) (next int64, err error)

// ErrOutOfRange is the cause of a Fetch outside the log.
var ErrOutOfRange = errors.New("it was deleted, or the log was truncated, before it was read")

// Fetch requests the batches at an offset until decode returns a higher one. It updates p.Leader.
func (c *Cluster) Fetch(ctx context.Context, p *Partition, offset int64, uncommitted bool, decode Decoder) (next int64, err error) {
	request := fmt.Sprintf("the request for offset %d of %s", offset, p)
	end := p.Stable
	if uncommitted {
		end = p.End
	}
	onlyEmpty := true // since the deadline was set
	for deadline := time.Now().Add(stallTimeout); ; {
		f, err := c.fetch(ctx, *p, offset, uncommitted, decode)
		onlyEmpty = onlyEmpty && f.emptyUpTo >= end
		switch {
		case err == nil && f.next > offset:
			return f.next, nil
		case err == nil && f.throttle > time.Millisecond: // 1 ms may stand for a download that never ends
			deadline = time.Now().Add(f.throttle + stallTimeout)
			onlyEmpty = true
		case errors.Is(err, kerr.OffsetOutOfRange):
			return 0, fmt.Errorf("%s no longer has offset %d of %s: %w", c.Address, offset, p, ErrOutOfRange)
		case exit.Code(err) == exit.Input:
			return 0, fmt.Errorf("cannot decode offset %d of %s on %s: %v", offset, p, c.Address, err)
		case IsFinal(err):
			return 0, c.RequestError(request, err)
		case err == nil:
			err = errors.New("the responses have no records")
		default:
			c.refreshLeader(ctx, p)
		}
		if time.Now().After(deadline) {
			if onlyEmpty {
				return end, c.passEmpty(*p, offset, end)
			}
			return 0, c.RequestError(request, err)
		}
		if !ctxtime.Sleep(ctx, 100*time.Millisecond) {
			return 0, ctx.Err()
		}
	}
}

// passEmpty decides on offsets that gave nothing. Redpanda's compaction can remove the end of a
// log, but tiered storage and a cold cache also respond without records for a while.
func (c *Cluster) passEmpty(p Partition, from, end int64) error {
	fact := fmt.Sprintf("%s has returned nothing for the offsets %d to %d of %s for %v", c.Address, from, end-1, p, stallTimeout)
	if !c.AllowEmpty {
		return exit.Errorf(exit.Unreachable, "%s (if compaction has removed them, pass --allow-empty-offsets "+
			"to topic copy, topic consume or cluster compare; if they are in slow storage, try again)", fact)
	}
	if c.settings.notef != nil {
		c.settings.notef("note: %s, so they count as empty", fact)
	}
	return nil
}

type fetched struct {
	emptyUpTo int64 // the readable end of the log, if the response has neither an error nor a batch
	next      int64
	throttle  time.Duration
}

// fetch sends one request. Records that cannot be decoded give the code exit.Input.
func (c *Cluster) fetch(ctx context.Context, p Partition, offset int64, uncommitted bool, decode Decoder) (fetched, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = p.Index
	partition.FetchOffset = offset
	partition.PartitionMaxBytes = fetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis = 500
	req.MinBytes = 1
	req.MaxBytes = fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	if !uncommitted {
		req.IsolationLevel = 1
	}
	resp, err := req.RequestWith(ctx, c.Broker(int(p.Leader)))
	if err != nil {
		return fetched{}, err
	}
	f := fetched{throttle: time.Duration(resp.ThrottleMillis) * time.Millisecond}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return f, kerr.ErrorForCode(resp.ErrorCode)
	}
	data := &resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(data.ErrorCode); err != nil {
		return f, err
	}
	if len(data.RecordBatches) == 0 {
		f.emptyUpTo = data.LastStableOffset
		if uncommitted {
			f.emptyUpTo = data.HighWatermark
		}
	}
	f.next, err = decode(data)
	if f.next > offset {
		return f, nil // the next request meets a damaged batch again
	}
	return f, exit.Wrap(exit.Input, err)
}

func (c *Cluster) refreshLeader(ctx context.Context, p *Partition) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.Topic}}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil || len(resp.Topics) == 0 {
		return // the next fetch fails and is retried
	}
	for _, partition := range resp.Topics[0].Partitions {
		if partition.Partition == p.Index && partition.Leader >= 0 {
			p.Leader = partition.Leader
		}
	}
}
