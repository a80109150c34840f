// Package kv defines the transactional key-value store that holds a cluster's
// ownership, commit points and metadata. Package etcd implements it.
package kv

import (
	"context"
	"errors"
	"iter"
	"time"
)

// Store is a linearizable key-value store with the semantics of etcd. Keys are
// relative to cluster.prefix. It is safe for concurrent use, and every method but
// Watch returns in bounded time. Package kvtest checks this contract.
type Store interface {
	// Txn applies t atomically, at most once. After an error the outcome is
	// unknown: t may have been applied, or may still be applied after later calls.
	Txn(ctx context.Context, t Txn) (Result, error)

	// List returns the entries with a key prefix, sorted by key, and the revision
	// at which they were read.
	List(ctx context.Context, prefix string) ([]Entry, Revision, error)

	// Watch yields the changes with a key prefix after a revision, in order and
	// without gaps. The changes of one transaction are never split. The sequence
	// ends with an error; the caller then lists the keys and watches again.
	Watch(ctx context.Context, prefix string, after Revision) iter.Seq2[[]Event, error]

	// Grant creates a lease. Its keys are deleted when it is revoked, or no sooner
	// than ttl after the last successful Renew began.
	Grant(ctx context.Context, ttl time.Duration) (Lease, error)

	// Renew extends a lease, or returns ErrLeaseExpired.
	Renew(ctx context.Context, l Lease) error

	// Revoke ends a lease. Revoking an expired lease succeeds.
	Revoke(ctx context.Context, l Lease) error

	// Close releases the connections.
	Close() error
}

// ErrLeaseExpired means that a lease has expired or was revoked.
var ErrLeaseExpired = errors.New("lease expired")

// Revision counts the transactions that have changed the store.
type Revision int64

// Lease identifies a lease. The zero value means none.
type Lease int64

// Entry is a key and its value. The revisions of a missing key are zero.
type Entry struct {
	Key      string
	Value    []byte
	Created  Revision
	Modified Revision
}

// Exists reports whether the key was found.
func (e Entry) Exists() bool { return e.Created != 0 }

// Event is a change to a key. A deletion has only Key and Modified.
type Event struct {
	Entry
	Deleted bool
}

// Read returns the current entry of one key.
func Read(ctx context.Context, s Store, key string) (Entry, error) {
	r, err := s.Txn(ctx, Txn{Then: []Op{Get(key)}})
	if err != nil {
		return Entry{}, err
	}
	return r.Entries[0], nil
}
