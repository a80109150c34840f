package remote

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/wal"
)

// maxSwaps fills a transaction with two conditions per root, and the session's fence.
const maxSwaps = (kv.MaxOps - 1) / 2

// roots reads and writes the wal.Root keys of many logs in shared transactions.
type roots struct {
	session *session
	reads   batcher[*kv.Entry]
	swaps   batcher[*swap]
	checks  batcher[struct{}]
}

// root is a wal.Root as stored at a revision.
type root struct {
	wal.Root
	revision kv.Revision
}

// swap is a compare-and-swap of one root.
type swap struct {
	key     string
	value   []byte
	fence   kv.Cond
	old     kv.Revision
	written kv.Revision // the result; 0 if the swap has failed for good
}

func newRoots(s *session) *roots {
	r := &roots{session: s}
	r.reads = batcher[*kv.Entry]{session: s, process: r.readAll}
	r.swaps = batcher[*swap]{session: s, process: r.swapAll}
	r.checks = batcher[struct{}]{session: s, process: func([]struct{}) error { return r.checkFence() }}
	return r
}

func (r *roots) read(id wal.LogID) (root, error) {
	entry := &kv.Entry{Key: wal.LogKey(id)}
	if err := r.reads.do(context.Background(), entry); err != nil || !entry.Exists() {
		return root{}, err
	}
	value, err := wal.DecodeRoot(entry.Value)
	if err != nil {
		return root{}, fmt.Errorf("key %s: %w", entry.Key, err)
	}
	return root{value, entry.Modified}, nil
}

func (r *roots) readAll(entries []*kv.Entry) error {
	for chunk := range slices.Chunk(entries, kv.MaxOps) {
		var t kv.Txn
		for _, e := range chunk {
			t.Then = append(t.Then, kv.Get(e.Key))
		}
		result, err := r.session.txn(r.session.ctx, t)
		if err != nil {
			return errNotOwner
		}
		for i, e := range chunk {
			*e = result.Entries[i]
		}
	}
	return nil
}

// replace writes the root of a log. It blocks until the outcome is known or the session
// ends. After an error, the broker no longer owns the log.
func (r *roots) replace(id wal.LogID, fence kv.Cond, old root, next wal.Root) (root, error) {
	w := &swap{key: wal.LogKey(id), value: next.Encode(), fence: fence, old: old.revision}
	if err := r.swaps.do(context.Background(), w); err != nil || w.written == 0 {
		return old, errNotOwner
	}
	return root{next, w.written}, nil
}

func (r *roots) swapAll(swaps []*swap) error {
	for len(swaps) > 0 {
		n, keys := 0, map[string]bool{} // a transaction may write a key only once
		for ; n < min(len(swaps), maxSwaps) && !keys[swaps[n].key]; n++ {
			keys[swaps[n].key] = true
		}
		if err := r.swapTogether(swaps[:n]); err != nil {
			return err
		}
		swaps = swaps[n:]
	}
	return nil
}

// swapTogether tries swaps in one transaction, and bisects them if a condition is false.
// No condition becomes true again, so an earlier attempt cannot be applied afterwards.
func (r *roots) swapTogether(swaps []*swap) error {
	t := kv.Txn{If: []kv.Cond{r.session.Fence}, Else: []kv.Op{kv.Get(swaps[0].key)}}
	for _, w := range swaps {
		t.If = append(t.If, w.fence, kv.ModifiedAt(w.key, w.old))
		t.Then = append(t.Then, kv.Put(w.key, w.value))
	}
	result, err := r.session.txn(r.session.ctx, t)
	switch {
	case err != nil:
		return err
	case result.Succeeded:
		for _, w := range swaps {
			w.written = result.Revision
		}
		return nil
	case len(swaps) > 1:
		if err := r.swapTogether(swaps[:len(swaps)/2]); err != nil {
			return err
		}
		return r.swapTogether(swaps[len(swaps)/2:])
	}
	if w, stored := swaps[0], result.Entries[0]; stored.Modified > w.old && bytes.Equal(stored.Value, w.value) {
		w.written = stored.Modified // the reply to an earlier attempt was lost
		return nil
	}
	_ = r.checkFence() // stops the session if its fence is the cause
	return r.session.ctx.Err()
}

// confirmSession returns nil if the broker was registered at some time during the call.
func (r *roots) confirmSession(ctx context.Context) error { return r.checks.do(ctx, struct{}{}) }

func (r *roots) checkFence() error {
	s := r.session
	// etcd serves a transaction without operations from one member's possibly stale state.
	result, err := s.store.o.KV.Txn(s.ctx, kv.Txn{If: []kv.Cond{s.Fence}, Then: []kv.Op{kv.Get(s.Fence.Key)}})
	if err != nil {
		return errNoLease
	}
	if !result.Succeeded {
		s.fence()
		return errNotOwner
	}
	return nil
}
