package segment

import (
	"slices"
	"sync"
)

const (
	// maxOwnSyncs is how many small commits of a tenant get their own fsync at once. Those start
	// without delay, so a few partitions never wait for each other.
	maxOwnSyncs = 8

	// A tenant has a further group in progress for every groupBacklog logs that wait, up to
	// maxTenantGroups with maxGroupLogs in all. That leaves Store.syncs and the disk to the others.
	groupBacklog    = 64
	maxTenantGroups = 2
)

// commitQueues lets the committers of a tenant share flushes once many of them are busy. Logs
// that arrive during one syncGroup form the next. A commit never waits for more logs to
// arrive, and is never queued with another tenant's.
type commitQueues struct {
	mu      sync.Mutex
	tenants map[any]*commitQueue // only those with a sync in progress
}

// commitQueue holds the commits of one tenant. commitQueues.mu guards it.
type commitQueue struct {
	tenant  any
	own     int // syncs in progress outside the queue
	workers int // goroutines in drain
	waiting []queuedCommit
}

type queuedCommit struct {
	log    *Log
	synced chan bool // receives false if the log needs its own sync
}

// sync is l.sync(true). Calls for one log must not overlap.
func (c *commitQueues) sync(l *Log) error {
	if !l.mayShareFlush() {
		return l.sync(true)
	}
	q, synced := c.enter(l)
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
func (c *commitQueues) enter(l *Log) (*commitQueue, <-chan bool) {
	tenant := l.syncTenant()
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.tenants[tenant]
	if q == nil {
		q = &commitQueue{tenant: tenant}
		c.tenants[tenant] = q
	}
	if q.workers == 0 && q.own < maxOwnSyncs {
		q.own++
		return q, nil
	}
	synced := make(chan bool, 1)
	q.waiting = append(q.waiting, queuedCommit{l, synced})
	if q.workers < maxTenantGroups && len(q.waiting) > q.workers*groupBacklog {
		q.workers++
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
	if q.own == 0 && q.workers == 0 {
		delete(c.tenants, q.tenant)
	}
}

// drain syncs groups until no commit waits.
func (c *commitQueues) drain(s *Store, q *commitQueue) {
	for more := true; more; {
		s.awaitSyncSlot(func() any { return q.tenant })
		commits := c.take(q)
		logs := make([]*Log, len(commits))
		for i, commit := range commits {
			logs[i] = commit.log
		}
		group, rest := s.takeGroup(logs)
		commits = slices.DeleteFunc(commits, func(commit queuedCommit) bool {
			alone := slices.Contains(rest, commit.log)
			if alone {
				commit.synced <- false
			}
			return alone
		})
		group.sync()
		s.syncs.Release()
		more = c.keepDraining(q)
		for _, commit := range commits {
			commit.synced <- true
		}
	}
}

// take removes the commits of the next group.
func (c *commitQueues) take(q *commitQueue) []queuedCommit {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(q.waiting), maxGroupLogs/maxTenantGroups)
	commits := q.waiting[:n:n]
	q.waiting = q.waiting[n:]
	return commits
}

// keepDraining reports whether commits wait. Otherwise the calling worker must exit.
func (c *commitQueues) keepDraining(q *commitQueue) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(q.waiting) > 0 {
		return true
	}
	q.workers--
	c.dropIfIdle(q)
	return false
}
