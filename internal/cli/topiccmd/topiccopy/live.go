package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/tenant/stored"
)

// Live is a running Kafka cluster, as one login sees it.
type Live struct{ Cluster *client.Cluster }

var _ Source = Live{}

// Topics implements Source.
func (l Live) Topics(ctx context.Context) (names []string, err error) {
	topics, err := l.Cluster.Topics(ctx)
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names, err
}

// Tenants implements Source.
func (l Live) Tenants(ctx context.Context) []*stored.Tenant {
	if l.namespace(ctx) != nil {
		return nil
	}
	tenants, _ := tenantadmin.Load(ctx, l.Cluster) // other brokers have none
	return tenants.Sorted()
}

// namespace returns the tenant in whose namespace the login is, or nil.
func (l Live) namespace(ctx context.Context) *stored.Tenant {
	return tenantadmin.NamespaceOf(ctx, l.Cluster)
}

// Describe implements Source.
func (l Live) Describe(ctx context.Context, topic string) (d Description, err error) {
	d.Partitions, err = l.Cluster.SelectPartitions(ctx, topic, nil)
	if err != nil {
		return d, err
	}
	d.Sizes, _ = l.Cluster.Sizes(ctx, d.Partitions) // needs a permission on the cluster
	d.Configs, err = l.Cluster.TopicConfigs(ctx, topic)
	return d, err
}

// Groups implements Source.
func (l Live) Groups(ctx context.Context) (groups []Group, err error) {
	listed, err := l.Cluster.Groups(ctx)
	for g, r := range client.ReadEach(ctx, listed, l.Cluster.GroupOffsets) {
		groups = append(groups, Group{g, r.Value, r.Err})
	}
	return groups, err
}

// catchUpTimeout limits the time for which a read that follows a log comes no closer to its end.
var catchUpTimeout = 30 * time.Second

// Read implements Source.
func (l Live) Read(ctx context.Context, p *client.Partition, from int64, follow bool, visit func(record.Batch) error) error {
	planned := p.Stable
	closest := int64(math.MaxInt64)
	var closestAt time.Time
	for from < p.Stable {
		var f fetched
		next, err := l.Cluster.Fetch(ctx, p, from, false, f.decode)
		if errors.Is(err, client.ErrOutOfRange) {
			now, listErr := l.current(ctx, *p)
			if listErr != nil || now.Start <= from || now.End < p.Stable {
				return errors.Join(err, listErr)
			}
			p.Start = now.Start
			f = fetched{stable: now.Stable}
			next = now.Start
		} else if err != nil {
			return client.NeedsRead(err, p.Topic, "")
		}
		if follow {
			p.Stable = max(p.Stable, f.stable)
		}
		if behind := p.Stable - next; from < planned || behind < closest {
			closest, closestAt = behind, time.Now()
		} else if time.Since(closestAt) > catchUpTimeout {
			return fmt.Errorf("the copy of the compacted topic %s cannot catch up with its producers, and could lack keys: "+
				"partition %d is %d offsets behind (stop the producers, or raise the copy's quotas)", p.Topic, p.Index, behind)
		}
		filter := onlyCommitted(f.aborted, visit)
		for _, b := range f.batches {
			if err := filter(b); err != nil {
				return err
			}
		}
		from = next
	}
	return nil
}

// current returns p with its present offsets.
func (l Live) current(ctx context.Context, p client.Partition) (client.Partition, error) {
	now, err := l.Cluster.SelectPartitions(ctx, p.Topic, []int32{p.Index})
	if err != nil {
		return p, err
	}
	return now[0], nil
}

// fetched is one partition of a Fetch response.
type fetched struct {
	stable  int64
	batches []record.Batch
	aborted []storage.AbortedTxn
}

func (f *fetched) decode(data *kmsg.FetchResponseTopicPartition) (next int64, err error) {
	*f = fetched{stable: data.LastStableOffset}
	for _, t := range data.AbortedTransactions {
		f.aborted = append(f.aborted, storage.AbortedTxn{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
	}
	for rest := data.RecordBatches; len(rest) > 0; {
		var b record.Batch
		b, rest, err = record.Next(rest)
		if errors.Is(err, record.ErrIncomplete) {
			break // Kafka cuts the last batch at the size limit
		}
		if err == nil {
			err = b.Check()
		}
		if err != nil {
			return next, err
		}
		f.batches = append(f.batches, b)
		next = b.NextOffset()
	}
	return next, nil
}
