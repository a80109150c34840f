package segment

import (
	"container/list"
	"slices"
	"sync"
	"time"

	"kaasd/internal/limit/turns"
)

// backlog counts what each tenant has appended and is not yet synced. It starts early writes, and
// holds back the producers of a tenant that is ahead of the disk (admission.go).
//
// Bytes count for their writer, because an operator often creates the topics of several teams.
type backlog struct {
	store *Store

	mu        sync.Mutex
	accounts  map[turns.Tenant]*account // those with runs or requests; the zero Tenant never waits
	writing   int                       // accounts with early writes in progress
	held      int                       // accounts with held set
	unwritten int64                     // the sum of all accounts
}

// account is the backlog of one tenant.
type account struct {
	writer    turns.Tenant
	runs      list.List // of *run, the oldest first
	toWrite   list.List // the runs that an early write can take, the next one first
	unsynced  int64     // bytes
	unwritten int64     // those of them that have not been sent to the disk
	late      int       // runs with late set
	writes    int       // early writes in progress

	waiting  list.List // of *heldRequest, in order of arrival
	reserved int64     // bytes of the requests whose wait has just ended
	held     bool      // a request has waited since the account was last below half of its limit
}

// run is what one tenant has appended to one log between the starts of two syncs.
type run struct {
	account             *account
	log                 *Log
	since               time.Time
	end                 int64 // offset after its last batch
	unsynced, unwritten int64
	late                bool // whatever its age; see maxChase
	inRuns, inToWrite   *list.Element
}

// logBacklog is a log's part of the backlog, whose mu guards it.
type logBacklog struct {
	runs    []*run
	syncing int64 // a sync has been started for the offsets below this
	writing bool  // an early write is in progress
}

// add counts a batch that ends before the offset end. The caller holds l.mu.
func (b *backlog) add(l *Log, writer turns.Tenant, bytes, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l.failed.Load() != nil { // no sync would remove it
		return
	}
	r := b.openRun(l, writer)
	r.end = end
	r.unsynced += bytes
	r.account.unsynced += bytes
	if b.store.turns == nil {
		return
	}
	r.addUnwritten(bytes)
	limits := b.limits()
	r.offer(limits)
	b.startWrites(r.account, limits)
}

// openRun returns the run that the next batch of writer joins.
func (b *backlog) openRun(l *Log, writer turns.Tenant) *run {
	for _, r := range l.backlog.runs {
		if r.end > l.backlog.syncing && r.account.writer == writer {
			return r
		}
	}
	if len(l.backlog.runs) >= maxRuns && writer.ClientID != "" && writer != otherClientIDs(writer) {
		return b.openRun(l, otherClientIDs(writer))
	}
	a := b.accounts[writer]
	if a == nil {
		a = &account{writer: writer}
		b.accounts[writer] = a
	}
	r := &run{account: a, log: l, since: time.Now()}
	r.inRuns = a.runs.PushBack(r)
	l.backlog.runs = append(l.backlog.runs, r)
	return r
}

// maxRuns is the number of a log's runs from which further client IDs of a user share one account.
// An anonymous client could otherwise add a run with each request.
const maxRuns = 32

func otherClientIDs(writer turns.Tenant) turns.Tenant {
	writer.ClientID = "_other"
	return writer
}

func (r *run) addUnwritten(bytes int64) {
	r.unwritten += bytes
	r.account.unwritten += bytes
	r.log.store.backlog.unwritten += bytes
	if r.unwritten == 0 {
		r.withdraw()
	}
}

// setUnwritten lowers the unwritten bytes of l to left, first those of the tenant in whose turn they
// were written. The caller holds l.mu.
func (b *backlog) setUnwritten(l *Log, payer turns.Tenant, left int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	written := -left
	for _, r := range l.backlog.runs {
		written += r.unwritten
	}
	for _, ofPayer := range []bool{true, false} {
		for _, r := range l.backlog.runs {
			if n := min(written, r.unwritten); n > 0 && (r.tenant() == payer) == ofPayer {
				written -= n
				r.addUnwritten(-n)
				b.advance(r.account)
			}
		}
	}
}

// beginSync makes batches from the offset end on start new runs.
func (b *backlog) beginSync(l *Log, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l.backlog.syncing = max(l.backlog.syncing, end)
}

// markLate holds back the busy writers of l until its sync has ended.
func (b *backlog) markLate(l *Log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range l.backlog.runs {
		if !r.late {
			r.late = true
			r.account.late++
		}
	}
}

// remove forgets the runs of l below the offset end.
func (b *backlog) remove(l *Log, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeLocked(l, end)
}

func (b *backlog) removeLocked(l *Log, end int64) {
	l.backlog.runs = slices.DeleteFunc(l.backlog.runs, func(r *run) bool {
		if r.end > end {
			return false
		}
		r.addUnwritten(-r.unwritten)
		r.account.unsynced -= r.unsynced
		if r.late {
			r.account.late--
		}
		r.account.runs.Remove(r.inRuns)
		b.advance(r.account)
		return true
	})
}

// postpone keeps only the age of a log whose sync lacks disk space or descriptors. Its producers
// must meet those errors instead of waiting. The caller holds l.mu.
func (b *backlog) postpone(l *Log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(l.backlog.runs) == 0 {
		return
	}
	since := l.backlog.runs[0].since
	b.removeLocked(l, l.end.Load())
	r := b.openRun(l, turns.Tenant{})
	r.since = since
	r.end = l.end.Load()
}

// advance acts on a change of a, and forgets a if it is idle. The caller holds mu.
func (b *backlog) advance(a *account) {
	if b.store.turns != nil {
		limits := b.limits()
		b.startWrites(a, limits)
		b.admitWaiting(a, limits)
		stillBusy := a.held && a.writesAllEarly(limits)
		b.setHeld(a, stillBusy || a.waiting.Len() > 0)
	}
	if a.runs.Len() == 0 && a.writes == 0 && a.waiting.Len() == 0 && a.reserved == 0 {
		delete(b.accounts, a.writer)
	}
}

// tenant returns whose turns the run takes. The broker's own appends take those of the topic's owner.
func (r *run) tenant() turns.Tenant {
	if w := r.account.writer; w != (turns.Tenant{}) {
		return w.Whole()
	}
	return r.log.owner()
}

// mainWriter returns the tenant with the most unsynced bytes in l, or else the topic's owner.
func (b *backlog) mainWriter(l *Log) turns.Tenant {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := l.owner()
	var most int64
	for _, r := range l.backlog.runs {
		if r.unsynced > most {
			most = r.unsynced
			name = r.tenant()
		}
	}
	return name
}

// age returns how long the oldest unsynced batch has waited.
func (b *backlog) age() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	var age time.Duration
	for _, a := range b.accounts {
		for e := a.runs.Front(); e != nil; e = e.Next() { // postponed runs are out of order
			age = max(age, now.Sub(e.Value.(*run).since))
		}
	}
	return age
}
