package kvtest

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
)

// Method names a method of kv.Store.
type Method string

// Methods. A watch makes one call when it starts and one before each delivery.
const (
	Txn    Method = "Txn"
	List   Method = "List"
	Watch  Method = "Watch"
	Grant  Method = "Grant"
	Renew  Method = "Renew"
	Revoke Method = "Revoke"
)

// Call describes a call to a hook.
type Call struct {
	Method Method
	Txn    kv.Txn // a copy, which the hook may keep
	Prefix string // of List and Watch
}

// Writes reports whether the call may put or delete a key with the prefix.
func (c Call) Writes(prefix string) bool {
	return slices.ContainsFunc(slices.Concat(c.Txn.Then, c.Txn.Else), func(op kv.Op) bool {
		return op.Kind != kv.OpGet && strings.HasPrefix(op.Key, prefix)
	})
}

// Faulty is one client's connection to a store, with injected faults.
type Faulty struct {
	fault.Injector[Call]
	store kv.Store
}

var _ kv.Store = (*Faulty)(nil)

// NewFaulty returns a client of store that has no faults yet.
func NewFaulty(store kv.Store) *Faulty { return &Faulty{store: store} }

// Txn implements kv.Store.
func (f *Faulty) Txn(ctx context.Context, t kv.Txn) (kv.Result, error) {
	t = clone(t)
	return fault.Do(ctx, &f.Injector, Call{Method: Txn, Txn: t}, func(ctx context.Context) (kv.Result, error) {
		return f.store.Txn(ctx, t)
	})
}

// List implements kv.Store.
func (f *Faulty) List(ctx context.Context, prefix string) ([]kv.Entry, kv.Revision, error) {
	r, err := fault.Do(ctx, &f.Injector, Call{Method: List, Prefix: prefix}, func(ctx context.Context) (kv.Result, error) {
		entries, revision, err := f.store.List(ctx, prefix)
		return kv.Result{Entries: entries, Revision: revision}, err
	})
	return r.Entries, r.Revision, err
}

// Watch implements kv.Store. Any failure ends the watch.
func (f *Faulty) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	deliver := func(err error) error {
		return fault.Run(ctx, &f.Injector, Call{Method: Watch, Prefix: prefix}, func(context.Context) error { return err })
	}
	return func(yield func([]kv.Event, error) bool) {
		if err := deliver(nil); err != nil {
			yield(nil, err)
			return
		}
		for events, err := range f.store.Watch(ctx, prefix, after) {
			if err := deliver(err); err != nil {
				yield(nil, err)
				return
			}
			if !yield(events, nil) {
				return
			}
		}
	}
}

// Grant implements kv.Store.
func (f *Faulty) Grant(ctx context.Context, ttl time.Duration) (kv.Lease, error) {
	return fault.Do(ctx, &f.Injector, Call{Method: Grant}, func(ctx context.Context) (kv.Lease, error) {
		return f.store.Grant(ctx, ttl)
	})
}

// Renew implements kv.Store.
func (f *Faulty) Renew(ctx context.Context, l kv.Lease) error {
	return fault.Run(ctx, &f.Injector, Call{Method: Renew}, func(ctx context.Context) error { return f.store.Renew(ctx, l) })
}

// Revoke implements kv.Store.
func (f *Faulty) Revoke(ctx context.Context, l kv.Lease) error {
	return fault.Run(ctx, &f.Injector, Call{Method: Revoke}, func(ctx context.Context) error { return f.store.Revoke(ctx, l) })
}

// Close leaves the shared store open.
func (f *Faulty) Close() error { return nil }
