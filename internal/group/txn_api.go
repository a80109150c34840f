package group

import (
	"context"
	"sync"
	"time"

	"kaasd/internal/kafka"
)

var errTxnEnding = kafka.Errorf(kafka.ConcurrentTransactions, "a transaction of the producer ended while its offsets were being verified")

// CommitPending handles TxnOffsetCommit. The offsets take effect when EndTxn
// commits them. verify must check that the group is part of the producer's open
// transaction, and is called without locks.
func (c *Coordinator) CommitPending(ctx context.Context, now time.Time, name string, p kafka.Producer, r *CommitRequest, verify func() error) error {
	if name == "" {
		return errInvalidGroup
	}
	s := c.shard.Load()
	if s.isStopped() {
		return s.errStopped
	}
	key := guardKey{name, p.ID}
	guard := s.guards.acquire(key)
	defer s.guards.release(key, guard)
	if err := verify(); err != nil {
		return err
	}
	s.opts.markAhead(r.Topics)
	s.opts.markLogStarts(r.Topics)
	var next int64
	err := s.update(now, name, r.ifMissing(), func(g *group) (err error) {
		if !s.guards.valid(key, guard) {
			return errTxnEnding
		}
		if err := g.members.AdmitCommit(now, r.describe(true)); err != nil {
			return err
		}
		if err := s.admitCommit(g, r.Client, "TxnOffsetCommit", g.pending.growth(p.ID, r.Topics)); err != nil {
			return err
		}
		g.orderWrites(r.Topics)
		record := &offsetsPending{Group: name, Producer: p, First: s.log.Offsets().End, Topics: r.Topics}
		if txn := g.pending[p.ID]; txn != nil {
			record.First = txn.first
		}
		if next, err = s.append(now, g, record); err == nil {
			g.offsets.noteLosses(now, r.Topics)
			g.addPending(record)
			g.pending[p.ID].written = next
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.wait(ctx, next)
}

// PrepareTxn rejects the producer's CommitPending calls in progress. It returns
// a committed log offset above the producer's pending offsets, and the end of its last transaction.
func (c *Coordinator) PrepareTxn(ctx context.Context, name string, producerID int64) (end int64, err error) {
	s := c.shard.Load()
	if s.isStopped() {
		return 0, s.errStopped
	}
	s.guards.revoke(guardKey{name, producerID})
	// The group's lock also waits for the record of a call that has already checked its guard.
	g, own := s.find(name), int64(0)
	g.read(func() {
		if txn := g.pending[producerID]; txn != nil {
			own = txn.written
		}
	})
	if own > 0 { // the later records of other members are no part of the transaction
		err = s.wait(ctx, own)
	} else {
		err = s.waitGroup(ctx, g)
	}
	if err != nil {
		return 0, err
	}
	return s.log.Offsets().HighWatermark, nil
}

// HasPending reports whether a producer has pending offsets in a group.
func (c *Coordinator) HasPending(ctx context.Context, name string, producerID int64) (pending bool, err error) {
	s := c.shard.Load()
	g := s.find(name)
	g.read(func() { pending = g.pending[producerID] != nil })
	return pending, s.waitGroup(ctx, g)
}

// EndTxn commits or discards a producer's pending offsets. It ignores a
// transaction with a later epoch, or one that began at or after the log offset
// before, so a repeated or delayed call is harmless.
func (c *Coordinator) EndTxn(ctx context.Context, now time.Time, name string, p kafka.Producer, before int64, commit bool) error {
	s := c.shard.Load()
	ended, err := s.endTxn(now, name, p, before, commit)
	if err != nil {
		return err
	}
	return s.waitGroup(ctx, ended)
}

// AppendTxnEnd is EndTxn without the wait for the log.
func (c *Coordinator) AppendTxnEnd(now time.Time, name string, p kafka.Producer, before int64, commit bool) error {
	_, err := c.shard.Load().endTxn(now, name, p, before, commit)
	return err
}

func (s *shard) endTxn(now time.Time, name string, p kafka.Producer, before int64, commit bool) (ended *group, err error) {
	s.guards.revoke(guardKey{name, p.ID})
	err = s.update(now, name, nil, func(g *group) error {
		ended = g
		if txn := g.pending[p.ID]; txn == nil || txn.epoch > p.Epoch || txn.first >= before {
			return nil
		}
		record := &transactionEnded{Group: name, ProducerID: p.ID, Commit: commit}
		_, err := s.append(now, g, record)
		if err == nil {
			g.endPending(record)
		}
		return err
	})
	return ended, err
}

// SyncLog makes all records so far durable, in any flush mode.
func (c *Coordinator) SyncLog(ctx context.Context) error { return c.shard.Load().sync(ctx) }

// OpenTxns returns the producers that have pending offsets, by group.
func (c *Coordinator) OpenTxns() map[string][]kafka.Producer {
	open := map[string][]kafka.Producer{}
	for _, g := range c.shard.Load().all() {
		g.read(func() {
			for id, txn := range g.pending {
				open[g.name] = append(open[g.name], kafka.Producer{ID: id, Epoch: txn.epoch})
			}
		})
	}
	return open
}

// guards detects a transaction that ends between the verification of its offsets
// and their append. Such offsets would stay pending forever.
type guards struct {
	mu     sync.Mutex
	active map[guardKey]*guard
}

type guardKey struct {
	group      string
	producerID int64
}

// guard is shared by the requests in progress for one key.
type guard struct{ holders int }

func (gs *guards) acquire(key guardKey) *guard {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.active == nil {
		gs.active = map[guardKey]*guard{}
	}
	if gs.active[key] == nil {
		gs.active[key] = new(guard)
	}
	gs.active[key].holders++
	return gs.active[key]
}

func (gs *guards) release(key guardKey, g *guard) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g.holders--; g.holders == 0 && gs.active[key] == g {
		delete(gs.active, key)
	}
}

func (gs *guards) revoke(key guardKey) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	delete(gs.active, key)
}

func (gs *guards) valid(key guardKey, g *guard) bool {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.active[key] == g
}
