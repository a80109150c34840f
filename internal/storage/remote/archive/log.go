package archive

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
	"unique"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/remote/wal"
)

var (
	errClosed    = kafka.Errorf(kafka.NotLeaderOrFollower, "this broker no longer leads the partition")
	errUnchanged = errors.New("manifest is unchanged")
)

// LogOptions describes a log and its owner.
type LogOptions struct {
	Partition   storage.Partition
	Epoch       int32
	Incarnation string
	Config      storage.Config
	Manifest    string // the published one; empty if there is none

	// Publish durably makes a manifest that ends at offset end the log's current one. It
	// retries until the outcome is known, because an error closes the Log. Its context
	// ends with Close. Calls do not overlap.
	Publish func(ctx context.Context, manifest string, end int64) error

	// TailBytes, if set, returns the size of the batches from State.End on.
	TailBytes func() int64
	// Changed, if set, is called after State has changed.
	Changed func()
}

// Log is the archived part of a log during one leader epoch. It is safe for concurrent
// use.
type Log struct {
	store  *Store
	o      LogOptions
	id     wal.LogID
	ctx    context.Context // of retention, merges and compaction; ends with Close
	cancel context.CancelFunc

	config   atomic.Pointer[storage.Config]
	current  atomic.Pointer[manifest]
	updating chan struct{} // held from copying the manifest until its successor is current

	cleaning  atomic.Bool // a merge would make the cleaner abandon its pass
	mergeFrom int64       // a merge below this offset found a damaged segment
}

// Open loads a log. The store maintains it until Close.
func (s *Store) Open(ctx context.Context, o LogOptions) (*Log, error) {
	m := &manifest{}
	if o.Manifest != "" {
		name, err := ParseName(o.Manifest)
		if err == nil {
			m, err = readManifest(ctx, s.o.Bucket, o.Manifest)
		}
		if err != nil {
			s.countDamage(err)
			return nil, err
		}
		if name.Epoch() == o.Epoch { // a resumed import must write names that sort later
			s.nextSequence(name.id.sequence)
		}
	}
	l := &Log{store: s, o: o, id: wal.LogID{Topic: o.Partition.ID, Partition: o.Partition.Partition}, updating: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(forMerges(retry.Background(context.Background())))
	l.config.Store(&l.o.Config)
	l.current.Store(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logs[l] = true
	return l, nil
}

// Close cancels the log's background work without waiting for it. Later calls fail with
// NotLeaderOrFollower.
func (l *Log) Close() {
	l.cancel()
	l.store.retentionDue.remove(l)
	l.store.mergeDue.remove(l)
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	delete(l.store.logs, l)
}

// Configure replaces the configuration.
func (l *Log) Configure(c storage.Config) { l.config.Store(&c) }

// State returns the published state.
func (l *Log) State() State { return l.current.Load().State }

// Segments returns the number of published segments.
func (l *Log) Segments() int { return len(l.current.Load().segments) }

func (l *Log) newObjectID() objectID {
	return objectID{int64(l.o.Epoch), l.store.nextSequence(0), unique.Make(l.o.Incarnation)}
}

// update uploads new segments and publishes the manifest that change makes from a
// shallow copy of the current one. If ctx ends first, the change may still take effect.
func (l *Log) update(ctx context.Context, uploads []*segmentWriter, change func(*manifest) error) error {
	if l.ctx.Err() != nil {
		return errClosed
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	m, written, err := l.prepare(ctx, uploads, change)
	if errors.Is(err, errUnchanged) {
		return nil
	}
	if err != nil {
		l.store.Discard(written...)
		return err
	}
	result := make(chan error, 1)
	go func() {
		defer func() { <-l.updating }()
		err := l.publish(m)
		result <- err
		if err != nil {
			l.Close()
		}
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		if len(result) > 0 {
			return <-result
		}
		return ctx.Err()
	}
}

// prepare writes the objects of an update and lists those that may exist. It holds
// l.updating if it succeeds.
func (l *Log) prepare(ctx context.Context, uploads []*segmentWriter, change func(*manifest) error) (_ *manifest, written []string, err error) {
	written, err = l.upload(ctx, uploads)
	if err != nil {
		return nil, written, err
	}
	select {
	case l.updating <- struct{}{}:
	case <-ctx.Done():
		return nil, written, ctx.Err()
	}
	defer func() {
		if err != nil {
			<-l.updating
		}
	}()
	if l.ctx.Err() != nil { // possibly by a Publish whose outcome is unknown
		return nil, written, errClosed
	}
	m := *l.current.Load()
	if err := change(&m); err != nil {
		return nil, written, err
	}
	if err := m.validate(); err != nil {
		return nil, written, err
	}
	m.name = l.newObjectID().name(l.id, manifestSuffix)
	m.Size = sizeOf(m.segments)
	if err := object.Write(ctx, l.store.o.Bucket, m.name, encode(m.fields)); err != nil {
		return nil, append(written, m.name), fmt.Errorf("write %s: %w", m.name, err)
	}
	return &m, nil, nil
}

// upload writes segments and lists those that may exist.
func (l *Log) upload(ctx context.Context, segments []*segmentWriter) (written []string, err error) {
	for _, w := range segments {
		name := w.id.name(l.id, segmentSuffix)
		written = append(written, name)
		if err := w.upload(ctx, l.store.o.Bucket, name); err != nil {
			return written, fmt.Errorf("write %s: %w", name, err)
		}
	}
	return written, nil
}

// publish makes m current and discards what it replaces. After an error either manifest
// may be the published one, so nothing is discarded.
func (l *Log) publish(m *manifest) error {
	if err := l.o.Publish(l.ctx, m.name, m.End); err != nil {
		return fmt.Errorf("publish %s: %w", m.name, err)
	}
	old := l.current.Swap(m)
	if old.name != "" {
		l.store.Discard(old.name)
	}
	for _, s := range old.segments {
		if !m.contains(s) {
			l.store.Discard(s.id.name(l.id, segmentSuffix))
		}
	}
	if l.o.Changed != nil {
		l.o.Changed()
	}
	return nil
}

// clientError gives err the code that storage.Log specifies.
func (l *Log) clientError(ctx context.Context, err error) error {
	_, hasCode := errors.AsType[*kafka.Error](err)
	switch {
	case err == nil || hasCode:
		return err
	case l.ctx.Err() != nil:
		return errClosed
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return kafka.Hide(kafka.KafkaStorageError, err)
}

// report logs a failure, at a limited rate.
func (l *Log) report(message string, err error) {
	p := l.o.Partition
	if suppressed, ok := l.store.logLimiter.Allow(message, p.Topic, time.Now()); ok {
		l.store.log.Error(message, zap.String("topic", p.Topic), zap.Int32("partition", p.Partition), zap.Error(err), limit.Suppressed(suppressed))
	}
}
