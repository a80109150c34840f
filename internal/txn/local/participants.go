// Package local connects the transaction coordinator to the partitions and groups
// of this broker, and repairs what a crash has left inconsistent between their logs.
package local

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
	"kaasd/internal/txn"
)

// Groups is the part of group.Coordinator that transactions and Repair need.
type Groups interface {
	PrepareTxn(ctx context.Context, name string, producerID int64) (end int64, err error)
	HasPending(ctx context.Context, name string, producerID int64) (bool, error)
	EndTxn(ctx context.Context, now time.Time, name string, p kafka.Producer, before int64, commit bool) error
	AppendTxnEnd(now time.Time, name string, p kafka.Producer, before int64, commit bool) error
	SyncLog(ctx context.Context) error
	OpenTxns() map[string][]kafka.Producer

	ResetMembers(ctx context.Context, now time.Time) error
	HasLostOffsets(LogEnd) bool
	LowerOffsets(ctx context.Context, now time.Time, logEnd LogEnd) error
}

// LogEnd is group.LogEnd.
type LogEnd = func(id kafka.TopicID, partition int32, offset int64) (end int64, beyond bool)

// Participants implements txn.Participants with direct calls.
type Participants struct {
	Partitions *partition.Manager
	// Groups returns the coordinator of a group.
	Groups func(name string) Groups
}

var _ txn.Participants = Participants{}

// Prepare implements txn.Participants.
func (l Participants) Prepare(ctx context.Context, producerID int64, participants []txn.Participant) ([]int64, error) {
	ends := make([]int64, len(participants))
	var b batch
	for i, p := range participants {
		if p.IsGroup() {
			b.later(func() (err error) {
				ends[i], err = l.Groups(p.Group).PrepareTxn(ctx, p.Group, producerID)
				return err
			})
			continue
		}
		log, err := l.Partitions.GetByID(p.Topic, p.Partition)
		if err == nil {
			ends[i], err = log.PrepareTxn(producerID)
		}
		if b.check(err) {
			b.awaitCommit(ctx, log, ends[i])
		}
	}
	return ends, b.finish()
}

// HasOpenTxn implements txn.Participants.
func (l Participants) HasOpenTxn(ctx context.Context, producerID int64, participants []txn.Participant) (bool, error) {
	// A write that is already verified could otherwise follow the answer.
	if _, err := l.Prepare(ctx, producerID, participants); err != nil {
		return false, err
	}
	var b batch
	for _, p := range participants {
		open, err := l.hasOpenTxn(ctx, producerID, p)
		if b.check(err) && open {
			return true, nil
		}
	}
	return false, b.finish()
}

func (l Participants) hasOpenTxn(ctx context.Context, producerID int64, p txn.Participant) (bool, error) {
	if p.IsGroup() {
		return l.Groups(p.Group).HasPending(ctx, p.Group, producerID)
	}
	log, err := l.Partitions.GetByID(p.Topic, p.Partition)
	if err != nil {
		return false, err
	}
	producers, err := log.Producers()
	return slices.ContainsFunc(producers, func(p storage.Producer) bool { return p.ID == producerID && p.TxnStart >= 0 }), err
}

// WriteMarkers implements txn.Participants.
func (l Participants) WriteMarkers(ctx context.Context, d txn.Decision, coordinatorEpoch int32) error {
	m := storage.Marker{
		ProducerID:       d.Producer.ID,
		ProducerEpoch:    d.Producer.Epoch,
		TxnEpoch:         d.Producer.Epoch,
		CoordinatorEpoch: coordinatorEpoch,
		Commit:           d.Commit,
		Decided:          d.NoWait,
	}
	if d.Fence {
		m.ProducerEpoch++
	}
	now := time.Now()
	var b batch
	for _, t := range d.Targets {
		if t.IsGroup() && d.NoWait {
			b.check(l.Groups(t.Group).AppendTxnEnd(now, t.Group, d.Producer, t.Before, d.Commit))
			continue
		}
		if t.IsGroup() {
			b.later(func() error { return l.Groups(t.Group).EndTxn(ctx, now, t.Group, d.Producer, t.Before, d.Commit) })
			continue
		}
		log, err := l.Partitions.GetByID(t.Topic, t.Partition)
		if !b.check(err) {
			continue
		}
		m.Before = t.Before
		appended, err := log.AppendMarker(m, now)
		if b.check(err) && !d.NoWait {
			b.awaitCommit(ctx, log, appended.NextOffset)
		}
	}
	return b.finish()
}

// Sync implements txn.Participants.
func (l Participants) Sync(ctx context.Context, participants []txn.Participant) error {
	var b batch
	for _, p := range participants {
		if p.IsGroup() {
			b.later(func() error { return l.Groups(p.Group).SyncLog(ctx) })
			continue
		}
		log, err := l.Partitions.GetByID(p.Topic, p.Partition)
		if b.check(err) {
			b.later(func() error { return log.Sync(ctx) })
		}
	}
	return b.finish()
}

// batch collects the errors and the blocking steps of one call, so that all logs
// commit in parallel and a failed one does not hold up the others.
type batch struct {
	steps []func() error
	errs  []error
}

// check reports whether err is nil. It records any error but a deleted topic.
func (b *batch) check(err error) bool {
	if err != nil && kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
		b.errs = append(b.errs, err)
	}
	return err == nil
}

func (b *batch) later(step func() error) { b.steps = append(b.steps, step) }

func (b *batch) awaitCommit(ctx context.Context, log *partition.Partition, offset int64) {
	if log.Offsets().HighWatermark < offset {
		b.later(func() error { return log.Wait(ctx, offset) })
	}
}

// finish runs the steps concurrently, the last one on the caller's goroutine.
func (b *batch) finish() error {
	results := make([]error, len(b.steps))
	var wg sync.WaitGroup
	for i, step := range b.steps {
		if i < len(b.steps)-1 {
			wg.Go(func() { results[i] = step() })
		} else {
			results[i] = step()
		}
	}
	wg.Wait()
	for _, err := range results {
		b.check(err)
	}
	return errors.Join(b.errs...)
}
