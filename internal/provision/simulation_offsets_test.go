//go:build !nocluster

package provision

import (
	"context"
	"slices"
	"time"
)

// simConsumer is the history of a group's offset in the second partition of events.
type simConsumer struct {
	commits []simCommit // in the order of the requests
	kept    int         // a recovery returns the offset of this commit or of a later one
}

type simCommit struct {
	offset   int64
	ackedAt  time.Time // zero if the outcome is unknown
	advances bool      // it is a member's, and follows a lower offset
}

// settle sets which commits the next recovery must return.
func (c *simConsumer) settle(fast bool) {
	var last time.Time
	for _, commit := range c.commits {
		if commit.ackedAt.After(last) {
			last = commit.ackedAt
		}
	}
	for i, commit := range c.commits {
		// Two seconds after a commit, its coordinator copies no more until the bucket has it.
		losable := fast && commit.advances && last.Sub(commit.ackedAt) <= 2*time.Second+time.Second/2
		if !commit.ackedAt.IsZero() && !losable {
			c.kept = max(c.kept, i)
		}
	}
}

// commitOffsets is a member that advances and seeks, and now and then leaves so that an operator can
// reset or repeat its offset. Its group also has the offsets of a transactional producer.
func (h *history) commitOffsets(index int) {
	c, name := &h.consumers[index], transactionalID(index)
	commit := func(ctx context.Context, m groupMember, from, offset int64) error {
		advances := m.generation >= 0 && from >= 0 && offset >= from
		c.commits = append(c.commits, simCommit{offset: offset, advances: advances})
		err := m.commit(ctx, 1, offset)
		if err == nil {
			c.commits[len(c.commits)-1].ackedAt = time.Now()
		}
		return err
	}
	for h.ctx.Err() == nil {
		h.attempt(func(ctx context.Context) error {
			o, err := h.owner(groupShard)
			if err != nil {
				return err
			}
			m, err := joinGroup(ctx, o.groups, name)
			if err != nil {
				return err
			}
			position, err := m.fetch(ctx, 1)
			if err != nil {
				return err
			}
			h.checkFetched(c, position)
			for range h.roll(30) {
				from := position
				position++
				if h.roll(15) == 0 {
					position /= 2
				}
				if err := commit(ctx, m, from, position); err != nil {
					return err
				}
				pause(ctx, h.upTo(80*time.Millisecond))
			}
			if err := m.leave(ctx); err != nil || position < 0 {
				return err
			}
			return commit(ctx, operatorOf(o.groups, name), position, position/int64(1+h.roll(2)))
		})
	}
}

// checkFetched allows no acknowledged commit to be missing while etcd has its data.
func (h *history) checkFetched(c *simConsumer, offset int64) {
	for _, commit := range slices.Backward(c.commits) {
		if commit.offset == offset {
			return
		}
		if !commit.ackedAt.IsZero() {
			if h.etcd.restored.Load() == nil {
				h.t.Errorf("got the offset %d after the acknowledged commit of %d", offset, commit.offset)
			}
			return
		}
	}
}

// verifyOffsets also restarts the history at the recovered offset.
func (h *history) verifyOffsets(index int) {
	c := &h.consumers[index]
	got, err := operatorOf(h.await(groupShard).groups, transactionalID(index)).fetch(h.ctx, 1)
	must(h.t, err)
	o, err := h.owner(events[1])
	must(h.t, err)
	end := o.Offsets().End
	allowed := slices.ContainsFunc(c.commits[c.kept:], func(c simCommit) bool { return min(c.offset, end) == got })
	if neverCommitted := len(c.commits) == 0 || c.commits[c.kept].ackedAt.IsZero(); neverCommitted && got == -1 {
		*c = simConsumer{}
		return
	}
	if !allowed {
		h.t.Fatalf("got the offset %d in a log of %d records, want one of %+v", got, end, c.commits[c.kept:])
	}
	*c = simConsumer{commits: []simCommit{{offset: got, ackedAt: time.Now()}}}
}
