package segment

import (
	"sync"

	"kaasd/internal/limit/turns"
)

const (
	// maxOwnSyncs is how many small commits of a tenant get their own fsync at once. Those start
	// without delay, so a few partitions never wait for each other.
	maxOwnSyncs = 8

	// maxGroupPasses is how often a group takes the logs that arrived while it wrote the previous
	// ones. The partitions of one request arrive one by one, and thus need only one flush.
	maxGroupPasses = 4
)

// commitQueues lets the committers of a tenant share flushes once many of them are busy. A commit
// never waits for more logs to arrive, and is never queued with another tenant's. Each tenant has
// one syncGroup at a time, which leaves most of Store.syncs and of the disk's queue to the others.
type commitQueues struct {
	mu      sync.Mutex
	tenants map[turns.Tenant]*commitQueue // only those with a sync in progress
}

// commitQueue holds the commits of one tenant. commitQueues.mu guards it.
type commitQueue struct {
	tenant   turns.Tenant
	own      int  // syncs in progress outside the queue
	draining bool // the drain goroutine exists
	waiting  []queuedCommit
}

type queuedCommit struct {
	log    *Log
	synced chan bool // receives false if the log needs its own sync
}

// sync is l.sync(true). Calls for one log must not overlap. amongMany says that more than
// maxOwnSyncs logs are about to commit. Counting would miss that if each fsync ends early.
func (c *commitQueues) sync(l *Log, amongMany bool) error {
	if !l.mayShareFlush() {
		if l.hasLargeAppend() {
			l.writeEarly(l.backlog.MainWriter())
		}
		return l.sync(true)
	}
	q, synced := c.enter(l, amongMany)
	if synced == nil {
		defer c.leave(q)
		return l.sync(true)
	}
	if !<-synced {
		return l.sync(true)
	}
	if f := l.failed.Load(); f != nil {
		return f.err
	}
	return nil
}

// enter queues l and returns its queuedCommit.synced. If that is nil, the caller syncs l
// itself and then calls leave.
func (c *commitQueues) enter(l *Log, amongMany bool) (*commitQueue, <-chan bool) {
	tenant := l.syncTenant()
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.tenants[tenant]
	if q == nil {
		q = &commitQueue{tenant: tenant}
		c.tenants[tenant] = q
	}
	if !amongMany && !q.draining && q.own < maxOwnSyncs {
		q.own++
		return q, nil
	}
	synced := make(chan bool, 1)
	q.waiting = append(q.waiting, queuedCommit{l, synced})
	if !q.draining {
		q.draining = true
		go c.drain(l.store, q) // its work ends before that of the committers, which the store awaits
	}
	return q, synced
}

func (c *commitQueues) leave(q *commitQueue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.own--
	c.dropIfIdle(q)
}

// dropIfIdle forgets a tenant without syncs. The caller holds mu.
func (c *commitQueues) dropIfIdle(q *commitQueue) {
	if q.own == 0 && !q.draining {
		delete(c.tenants, q.tenant)
	}
}

// drain syncs groups until no commit waits.
func (c *commitQueues) drain(s *Store, q *commitQueue) {
	for more := true; more; {
		s.awaitSyncSlot(func() turns.Tenant { return q.tenant })
		commits := c.syncGroup(s, q)
		s.syncs.Release()
		more = c.keepDraining(q)
		for _, commit := range commits {
			commit.synced <- true
		}
	}
}

// syncGroup syncs the next commits together, and returns them.
func (c *commitQueues) syncGroup(s *Store, q *commitQueue) (commits []queuedCommit) {
	group := syncGroup{store: s}
	for range maxGroupPasses {
		for _, commit := range c.take(q, maxGroupLogs-len(commits)) {
			if group.add(commit.log) {
				commits = append(commits, commit)
			} else {
				commit.synced <- false
			}
		}
		group.write()
	}
	group.commit()
	return commits
}

// take removes up to limit commits from the queue.
func (c *commitQueues) take(q *commitQueue, limit int) []queuedCommit {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(q.waiting), limit)
	commits := q.waiting[:n:n]
	q.waiting = q.waiting[n:]
	return commits
}

// keepDraining reports whether commits wait. Otherwise drain must return.
func (c *commitQueues) keepDraining(q *commitQueue) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(q.waiting) > 0 {
		return true
	}
	q.draining = false
	c.dropIfIdle(q)
	return false
}
