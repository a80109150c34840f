package topiccopy

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/compare"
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

// namespace returns the tenant in whose namespace the login is, or nil. Only there does the
// broker reject a name with the tenant's prefix.
func (l Live) namespace(ctx context.Context) *stored.Tenant {
	t := compare.OnlyNamespace(ctx, l.Cluster)
	if t != nil && l.Cluster.CheckGroupName(ctx, t.Prefix+"group") != nil {
		return t
	}
	return nil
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
	for _, g := range listed {
		offsets, err := l.Cluster.GroupOffsets(ctx, g)
		groups = append(groups, Group{g, offsets, err})
	}
	return groups, err
}

// Read implements Source.
func (l Live) Read(ctx context.Context, p client.Partition, from int64, visit func(record.Batch) error) error {
	for from < p.Stable {
		var f fetched
		next, err := l.Cluster.Fetch(ctx, &p, from, false, f.decode)
		if err != nil {
			return client.NeedsRead(err, p.Topic, "")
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

// fetched is one partition of a Fetch response.
type fetched struct {
	batches []record.Batch
	aborted []storage.AbortedTxn
}

func (f *fetched) decode(data *kmsg.FetchResponseTopicPartition) (next int64, err error) {
	*f = fetched{}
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
