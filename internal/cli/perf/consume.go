package perf

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
)

// Consumer reads all partitions of a topic from their start.
type Consumer struct {
	Options
	Follow bool // wait for new records instead of stopping at the current end
}

// Run consumes until a limit or the end of the topic is reached.
func (o Consumer) Run(ctx context.Context, dial Dialer) (Stats, error) {
	var m meter
	// The last offset of a partition can be a transaction marker.
	c, err := dial.metered(ctx, &m, kgo.ConsumeTopics(o.Topic), kgo.KeepControlRecords())
	if err != nil {
		return Stats{}, err
	}
	defer c.Close()
	unread, err := c.LastOffsets(ctx, o.Topic)
	if err != nil {
		return Stats{}, err
	}
	if o.Follow {
		o.Timeout = 0
	}
	return o.measure(ctx, &m, func(ctx context.Context) error {
		return c.RequestError("the fetch from topic "+o.Topic, o.poll(ctx, c, &m, unread))
	})
}

// poll deletes each partition from unread once it has seen its last offset.
func (o Consumer) poll(ctx context.Context, c *client.Cluster, m *meter, unread map[int32]int64) error {
	for total := int64(0); o.Follow || len(unread) > 0; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		now := time.Now()
		for r := range fetches.RecordsAll() {
			if r.Offset >= unread[r.Partition] {
				delete(unread, r.Partition)
			}
			if r.Attrs.IsControl() {
				continue
			}
			size := int64(len(r.Key) + len(r.Value))
			m.add(now, size)
			if total += size; o.Bytes > 0 && total >= o.Bytes {
				return nil
			}
		}
	}
	return nil
}
