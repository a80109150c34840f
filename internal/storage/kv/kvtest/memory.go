// Package kvtest provides an in-memory kv.Store, a client that injects faults, and the
// contract test of every kv.Store. The first two work under testing/synctest.
package kvtest

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"kaasd/internal/storage/kv"
)

var errCompacted = errors.New("revision has been compacted")

// Memory is a kv.Store in memory. It enforces etcd's limits on transactions.
type Memory struct {
	mu        sync.Mutex
	items     map[string]item
	leases    map[kv.Lease]*lease
	lastLease kv.Lease
	revision  kv.Revision
	history   [][]kv.Event  // one element per revision, ending with the current one
	changed   chan struct{} // closed and replaced at each revision
}

var _ kv.Store = (*Memory)(nil)

type item struct {
	kv.Entry
	lease kv.Lease
}

type lease struct {
	ttl    time.Duration
	expiry *time.Timer
}

// NewMemory returns an empty store.
func NewMemory() *Memory {
	return &Memory{items: map[string]item{}, leases: map[kv.Lease]*lease{}, revision: 1, changed: make(chan struct{})}
}

// Txn implements kv.Store.
func (m *Memory) Txn(ctx context.Context, t kv.Txn) (kv.Result, error) {
	if err := errors.Join(ctx.Err(), validate(t)); err != nil {
		return kv.Result{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	ops, succeeded := t.Then, true
	if slices.ContainsFunc(t.If, func(c kv.Cond) bool { return !holds(c, m.items[c.Key].Entry) }) {
		ops, succeeded = t.Else, false
	}
	if slices.ContainsFunc(ops, func(op kv.Op) bool { return op.Lease != 0 && m.leases[op.Lease] == nil }) {
		return kv.Result{}, kv.ErrLeaseExpired
	}
	var entries []kv.Entry
	var events []kv.Event
	for _, op := range ops {
		switch {
		case op.Kind == kv.OpGet:
			entries = append(entries, m.get(op.Key))
		case op.Kind == kv.OpPut:
			events = append(events, m.put(op))
		case op.End != "":
			events = append(events, m.remove(m.keys(func(i item) bool { return covers(op, i.Key) })...)...)
		case m.items[op.Key].Exists():
			events = append(events, m.remove(op.Key)...)
		}
	}
	m.commit(events)
	return kv.Result{Succeeded: succeeded, Revision: m.revision, Entries: entries}, nil
}

func (m *Memory) get(key string) kv.Entry {
	e := m.items[key].Entry
	e.Key, e.Value = key, bytes.Clone(e.Value)
	return e
}

func (m *Memory) put(op kv.Op) kv.Event {
	e := kv.Entry{Key: op.Key, Value: append([]byte(nil), op.Value...), Created: m.revision + 1, Modified: m.revision + 1}
	if old, ok := m.items[op.Key]; ok {
		e.Created = old.Created
	}
	m.items[op.Key] = item{Entry: e, lease: op.Lease}
	return kv.Event{Entry: e}
}

func (m *Memory) remove(keys ...string) (events []kv.Event) {
	for _, key := range keys {
		delete(m.items, key)
		events = append(events, kv.Event{Key: key, Modified: m.revision + 1, Deleted: true})
	}
	return events
}

// keys returns the sorted keys of the items that match.
func (m *Memory) keys(match func(item) bool) (keys []string) {
	for key, i := range m.items {
		if match(i) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (m *Memory) commit(events []kv.Event) {
	if len(events) == 0 {
		return
	}
	m.revision++
	m.history = append(m.history, events)
	close(m.changed)
	m.changed = make(chan struct{})
}

// List implements kv.Store.
func (m *Memory) List(ctx context.Context, prefix string) ([]kv.Entry, kv.Revision, error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var entries []kv.Entry
	for _, key := range m.keys(func(i item) bool { return strings.HasPrefix(i.Key, prefix) }) {
		entries = append(entries, m.get(key))
	}
	return entries, m.revision, nil
}

// Watch implements kv.Store. Like etcd, it may yield several revisions at once.
func (m *Memory) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	return func(yield func([]kv.Event, error) bool) {
		for ctx.Err() == nil {
			m.mu.Lock()
			events, err := m.eventsAfter(prefix, after)
			changed := m.changed
			after = max(after, m.revision)
			m.mu.Unlock()
			if err != nil {
				yield(nil, err)
				return
			}
			if len(events) > 0 && !yield(events, nil) {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
		yield(nil, ctx.Err())
	}
}

func (m *Memory) eventsAfter(prefix string, after kv.Revision) (events []kv.Event, err error) {
	behind := int(max(m.revision-max(after, 1), 0))
	if behind > len(m.history) {
		return nil, errCompacted
	}
	for _, revision := range m.history[len(m.history)-behind:] {
		for _, e := range revision {
			if strings.HasPrefix(e.Key, prefix) {
				e.Value = bytes.Clone(e.Value)
				events = append(events, e)
			}
		}
	}
	return events, nil
}

// Compact discards the history, so that watches from an earlier revision fail.
func (m *Memory) Compact() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history = nil
}

// Snapshot returns an independent copy of the keys and leases, without the history.
func (m *Memory) Snapshot() *Memory {
	snapshot := NewMemory()
	snapshot.Restore(m, 0)
	for _, l := range snapshot.leases {
		l.expiry.Stop()
	}
	return snapshot
}

// Restore replaces the content with that of a snapshot, as etcdutl does: leases start
// anew, and bump raises the revision of the store but not those of its keys.
func (m *Memory) Restore(snapshot *Memory, bump kv.Revision) {
	snapshot.mu.Lock()
	defer snapshot.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.leases {
		l.expiry.Stop()
	}
	clear(m.leases)
	for id, l := range snapshot.leases {
		m.startLease(id, l.ttl)
	}
	m.items = maps.Clone(snapshot.items)
	m.lastLease = max(m.lastLease, snapshot.lastLease)
	m.revision = snapshot.revision + bump
	m.history = nil
	close(m.changed)
	m.changed = make(chan struct{})
}

// Grant implements kv.Store.
func (m *Memory) Grant(ctx context.Context, ttl time.Duration) (kv.Lease, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastLease++
	m.startLease(m.lastLease, ttl)
	return m.lastLease, nil
}

func (m *Memory) startLease(id kv.Lease, ttl time.Duration) {
	m.leases[id] = &lease{ttl: ttl, expiry: time.AfterFunc(ttl, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.revoke(id)
	})}
}

// Renew implements kv.Store.
func (m *Memory) Renew(ctx context.Context, id kv.Lease) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.leases[id]
	if l == nil || !l.expiry.Stop() {
		m.revoke(id)
		return kv.ErrLeaseExpired
	}
	l.expiry.Reset(l.ttl)
	return nil
}

// Revoke implements kv.Store.
func (m *Memory) Revoke(ctx context.Context, id kv.Lease) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.revoke(id)
	return nil
}

// RevokeAll ends every lease.
func (m *Memory) RevokeAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id := range m.lastLease {
		m.revoke(id + 1)
	}
}

// RevokeKey ends the lease of a key, if it has one.
func (m *Memory) RevokeKey(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.revoke(m.items[key].lease)
}

func (m *Memory) revoke(id kv.Lease) {
	if l := m.leases[id]; l != nil {
		l.expiry.Stop()
		delete(m.leases, id)
		m.commit(m.remove(m.keys(func(i item) bool { return i.lease == id })...))
	}
}

// Close does nothing, so that brokers can share the store.
func (m *Memory) Close() error { return nil }
