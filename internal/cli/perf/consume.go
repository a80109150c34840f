package perf

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
)

// quietTime without a record or a throttle makes a consumer check whether any record is left.
const quietTime = time.Second

// Consumer reads all partitions of a topic from their start.
type Consumer struct {
	Options
	Follow bool // wait for new records instead of stopping at the current end
}

// Run consumes until a limit or the end of the topic is reached.
func (o Consumer) Run(ctx context.Context, dial Dialer) (Stats, error) {
	var m meter
	// The last offset of a partition can be a transaction marker.
	opts := []kgo.Opt{kgo.ConsumeTopics(o.Topic), kgo.KeepControlRecords()}
	if o.Follow {
		o.Timeout = 0
		opts = append(opts, kgo.MetadataMaxAge(5*time.Second)) // finds new partitions
	}
	c, err := dial.metered(ctx, &m, opts...)
	if err != nil {
		return Stats{}, err
	}
	defer c.Close()
	partitions, err := c.SelectPartitions(ctx, o.Topic, nil)
	if err != nil {
		return Stats{}, client.NeedsRead(err, o.Topic, "")
	}
	left := unread{}
	for _, p := range partitions {
		left[p.Index] = p
		left.advance(p.Index, p.Start)
	}
	var waited time.Duration
	stats, err := o.measure(ctx, &m, func(ctx context.Context) (err error) {
		waited, err = o.poll(ctx, c, &m, left)
		return c.RequestError("the fetch from topic "+o.Topic, err)
	})
	stats.Elapsed -= waited
	return stats, client.NeedsRead(err, o.Topic, "")
}

// poll returns the time that it waited in the end for records that do not exist.
func (o Consumer) poll(ctx context.Context, c *client.Cluster, m *meter, left unread) (time.Duration, error) {
	for total := int64(0); o.Follow || len(left) > 0; {
		pollCtx, cancel := context.WithTimeout(ctx, quietTime)
		fetches := c.PollFetches(pollCtx)
		cancel()
		err := fetches.Err()
		quiet := errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		if err != nil && !quiet {
			return 0, err
		}
		now := time.Now()
		if quiet && !o.Follow && m.idle(now) >= quietTime && left.isGone(ctx, c, o.Topic) {
			return m.idle(time.Now()), nil
		}
		for r := range fetches.RecordsAll() {
			left.advance(r.Partition, r.Offset+1)
			if r.Attrs.IsControl() {
				continue
			}
			size := int64(len(r.Key) + len(r.Value))
			m.add(now, size)
			if total += size; o.Bytes > 0 && total >= o.Bytes {
				return 0, nil
			}
		}
	}
	return 0, nil
}

// unread has the partitions that are not read to their end. Start is the next offset of each.
type unread map[int32]client.Partition

func (u unread) advance(index int32, next int64) {
	p, ok := u[index]
	if !ok || next >= p.End {
		delete(u, index)
		return
	}
	p.Start = next
	u[index] = p
}

// isGone reports whether compaction or deletion has removed all unread records. A kgo consumer
// would wait for them forever.
func (u unread) isGone(ctx context.Context, c *client.Cluster, topic string) bool {
	current, err := c.SelectPartitions(ctx, topic, nil)
	if err != nil {
		return false
	}
	for _, now := range current {
		p, ok := u[now.Index]
		if !ok {
			continue
		}
		for range c.Read(ctx, p, max(p.Start, now.Start), true) {
			return false // a record or an error
		}
	}
	return true
}
