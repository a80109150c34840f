package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

const maxManifestReads = 256

// takeOver rebuilds a log from its manifest and its earlier owners' WALs.
func (s *session) takeOver(o Ownership) (*Log, error) {
	s.takeovers.Add(1)
	defer s.takeovers.Add(-1)
	l := &Log{
		session: s, partition: o.Partition, id: logID(o.Partition), epoch: o.Epoch, fence: o.Fence, config: o.Config,
		checkpointing: semaphore.NewWeighted(1), publishing: semaphore.NewWeighted(1),
	}
	l.producers = producer.NewState(s.store.producers, &l.mu)
	l.producers.SetHolding(o.Config.Holding)
	l.usage.SetHolding(o.Config.Holding)
	_ = l.publishing.Acquire(context.Background(), 1) // holds back the archive's background work
	defer l.publishing.Release(1)

	if err := l.openArchive(); err != nil {
		return nil, l.takeoverError(err)
	}
	for _, step := range []func(*Log) error{(*Log).restore, (*Log).claim, s.install} {
		if err := step(l); err != nil {
			l.drop(errNotOwner)
			return nil, l.takeoverError(err)
		}
	}
	return l, nil
}

func (l *Log) takeoverError(err error) error {
	if errors.Is(err, errNotOwner) || errors.Is(err, errDeleted) {
		return err
	}
	l.report(opTakeover, err)
	err = fmt.Errorf("load %s: %w", l.partition.TopicPartition, err)
	if wal.IsDamage(err) || archive.IsDamage(err) {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	return err
}

// openArchive reads the root and the manifest.
func (l *Log) openArchive() (err error) {
	s := l.session
	if l.root, err = s.roots.read(l.id); err != nil {
		return err
	}
	if err := s.manifestSlots.Acquire(s.ctx, 1); err != nil {
		return err
	}
	defer s.manifestSlots.Release(1)
	l.archive, err = s.store.archive.Open(s.ctx, archive.LogOptions{
		Partition: l.partition, Epoch: l.epoch, Incarnation: s.Incarnation, Config: l.config,
		Manifest: l.root.Manifest, Publish: l.publish, TailBytes: l.tailBytes, Changed: l.archiveChanged,
	})
	return err
}

// restore sets the state to that of the manifest.
func (l *Log) restore() error {
	state := l.archive.State()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end, l.epochs, l.tail = state.End, state.Epochs, tail{start: state.End, end: state.End}
	if len(state.Producers) > 0 {
		if err := l.producers.Restore(state.Producers, time.Now().UnixMilli()); err != nil {
			return fmt.Errorf("%s: %w: %w", l.root.Manifest, wal.ErrCorrupt, err)
		}
	}
	l.firstUnstable = l.producers.Advance(l.end)
	return nil
}

// claim replays the sources and adds this broker to them.
func (l *Log) claim() error {
	needed := make([]bool, len(l.root.Sources))
	copies := make([][]record.Batch, len(l.root.Sources))
	request := &replay{log: l}
	for i, source := range l.root.Sources {
		if source == l.source() { // only Delete drops a log and leaves its source behind
			return errDeleted
		}
		request.source = source
		end := l.Offsets().End
		if err := l.session.replayer.replay(request); err != nil {
			return err
		}
		needed[i] = l.Offsets().End > end
		copies[i] = request.copies
	}
	// Serving the log now could give the offsets of acknowledged records to new ones.
	if request.unread != nil {
		return request.unread
	}
	// The copies follow all WALs, because a later source's WAL can have those of an earlier one.
	next := wal.Root{Manifest: l.root.Manifest}
	for i, source := range l.root.Sources {
		added, err := l.inheritCopies(source, copies[i])
		if err != nil {
			return err
		}
		if needed[i] || added {
			next.Sources = append(next.Sources, source)
		}
	}
	l.mu.Lock()
	l.inheritedEnd = l.end
	if l.root.revision != 0 {
		l.epochUnmarked = true
		l.movedAt = time.Now()
	}
	l.epochs = l.epochs.With(l.epoch, l.end)
	l.mu.Unlock()
	next.Sources = append(next.Sources, l.source())
	return l.writeRoot(next)
}

// inheritCopies adds those of a source's fast commits that follow the log's end.
func (l *Log) inheritCopies(source wal.Source, list []record.Batch) (added bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range list {
		if b.NextOffset() <= l.end {
			continue
		}
		if b.BaseOffset() != l.end {
			return false, fmt.Errorf("%w: the log ends at offset %d, but the keys under %s continue at %d",
				wal.ErrCorrupt, l.end, wal.CopiesPrefix(source.Incarnation), b.BaseOffset())
		}
		l.epochs = l.epochs.With(b.LeaderEpoch(), l.end)
		l.tail.copies = append(l.tail.copies, batchCopy{Batch: b})
		l.tail.copiedEnd = b.NextOffset()
		l.uncommitted += b.Size()
		l.apply(b, time.Now())
		added = true
	}
	return added, nil
}

// inherit adds the batches of a run that belong to the source and follow the log's end.
func (r *replay) inherit(b *block, run wal.Run) error {
	l, epoch := r.log, r.source.Epoch
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed != nil {
		return l.closed
	}
	for position, header := range run.Headers() {
		if header.LeaderEpoch() > epoch { // a lower one is archived, or a copy that the source inherited
			continue
		}
		archived := header.NextOffset() <= l.end
		if !archived && header.BaseOffset() != l.end {
			return cmp.Or(r.unread, fmt.Errorf("%w: the log ends at offset %d, but %s continues at %d",
				wal.ErrCorrupt, l.end, wal.ObjectName(b.Incarnation, b.Object), header.BaseOffset()))
		}
		// An archived batch of an earlier epoch may be older than the unread directory.
		if !archived || header.LeaderEpoch() == epoch {
			r.unread = nil
		}
		if archived {
			continue
		}
		l.epochs = l.epochs.With(header.LeaderEpoch(), l.end)
		l.tail.add(b, position, header)
		l.apply(header, b.added)
	}
	return nil
}
