package topiccopy

import (
	"context"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/txn"
)

// Backup is a single node's backup, or its stopped data directory. It is never written to, and
// needs only the internal logs and those that are read.
type Backup struct {
	path      string
	dir       *segment.Stopped
	image     *metadata.Image
	decisions txn.Outcomes // whose markers may be missing
}

var _ Source = (*Backup)(nil)

// OpenBackup reads the metadata and the transactions of a backup. The caller must close it.
func OpenBackup(ctx context.Context, fsys vfs.FS, path string) (*Backup, error) {
	dir, err := segment.OpenBackup(fsys, path)
	if err != nil {
		return nil, exit.Wrap(exit.Input, err)
	}
	b := &Backup{path: path, dir: dir}
	if err := b.load(ctx); err != nil {
		dir.Close()
		return nil, b.damaged(err)
	}
	return b, nil
}

func (b *Backup) load(ctx context.Context) error {
	log, err := b.dir.Log(storage.Partition{TopicPartition: metadata.LogPartition, ID: metadata.LogID})
	if err != nil {
		return err
	}
	b.image, err = metadata.ReadImage(ctx, log)
	if err != nil {
		return err
	}
	log, err = b.dir.Log(storage.Partition{TopicPartition: txn.LogPartition, ID: txn.LogID})
	if err != nil {
		return err
	}
	b.decisions, err = txn.ReadUnsettled(ctx, log)
	return err
}

// Close closes the backup's files.
func (b *Backup) Close() { b.dir.Close() }

func (b *Backup) damaged(err error) error {
	return exit.Errorf(exit.Input, "backup %s is damaged or incomplete: %v", b.path, err)
}

// Topics implements Source.
func (b *Backup) Topics(context.Context) (names []string, err error) {
	for _, t := range b.image.Topics() {
		names = append(names, t.Name)
	}
	return names, nil
}

// Tenants implements Source.
func (b *Backup) Tenants(context.Context) []*stored.Tenant { return b.image.Tenants().All() }

// logOf names a partition of a topic that Topics has returned.
func (b *Backup) logOf(topic string, index int32) storage.Partition {
	t, _ := b.image.Topic(topic)
	return storage.Partition{Topic: topic, Partition: index, ID: t.ID}
}

// Describe implements Source. It leaves out the defaults, because those come from the broker's
// configuration file, which a backup lacks.
func (b *Backup) Describe(_ context.Context, topic string) (Description, error) {
	t, _ := b.image.Topic(topic)
	d := Description{Sizes: map[int32]int64{}}
	for key, value := range t.Configs {
		d.Configs = append(d.Configs, client.TopicConfig{Key: key, Value: value, Source: "topic"})
	}
	for index := range t.Partitions {
		log, err := b.dir.Log(b.logOf(topic, index))
		if err != nil {
			return d, b.damaged(err)
		}
		o := log.Offsets()
		d.Partitions = append(d.Partitions, client.Partition{Topic: topic, Index: index, Start: o.Start, Stable: o.End, End: o.End})
		d.Sizes[index] = log.Size()
	}
	return d, nil
}

// Groups implements Source.
func (b *Backup) Groups(ctx context.Context) (groups []Group, err error) {
	log, err := b.dir.Log(storage.Partition{TopicPartition: group.LogPartition, ID: group.LogID})
	if err != nil {
		return nil, b.damaged(err)
	}
	all, err := group.ReadPositions(ctx, log, b.image, func(name string, p kafka.Producer, first int64) bool {
		return b.decisions.Commits(txn.Participant{Group: name}, p, first)
	})
	if err != nil {
		return nil, b.damaged(err)
	}
	for _, g := range all {
		offsets := client.Offsets{}
		for key, offset := range g.Offsets {
			if t, ok := b.image.TopicByID(key.Topic); ok {
				offsets[client.TopicPartition{Topic: t.Name, Partition: key.Partition}] = offset
			}
		}
		groups = append(groups, Group{Name: g.Group, Type: g.Type, Offsets: offsets})
	}
	return groups, nil
}

// uncommitted returns the open transactions of a log that were not decided to commit.
func (b *Backup) uncommitted(id storage.Partition) (open []storage.AbortedTxn, err error) {
	log, err := b.dir.Log(id)
	if err != nil {
		return nil, err
	}
	producers, err := log.Producers()
	participant := txn.Participant{Topic: id.ID, Partition: id.Partition}
	for _, p := range producers {
		if p.TxnStart >= 0 && !b.decisions.Commits(participant, kafka.Producer{ID: p.ID, Epoch: p.Epoch}, p.TxnStart) {
			open = append(open, storage.AbortedTxn{ProducerID: p.ID, FirstOffset: p.TxnStart})
		}
	}
	return open, err
}

// Read implements Source.
func (b *Backup) Read(ctx context.Context, p *client.Partition, from int64, _ bool, visit func(record.Batch) error) error {
	id := b.logOf(p.Topic, p.Index)
	open, err := b.uncommitted(id)
	if err != nil {
		return b.damaged(err)
	}
	var stopped error // by the caller, and so no damage
	err = b.dir.Segments(ctx, id, func(s segment.Exported) error {
		if s.Next <= from {
			return nil
		}
		return s.Scan(onlyCommitted(slices.Concat(s.Aborted, open), func(batch record.Batch) error {
			stopped = ctx.Err()
			if stopped == nil {
				stopped = visit(batch)
			}
			return stopped
		}))
	})
	if err != nil && stopped == nil {
		return b.damaged(err)
	}
	return stopped
}
