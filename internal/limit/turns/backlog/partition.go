package backlog

import (
	"container/list"
	"slices"
	"time"

	"kaasd/internal/limit/turns"
)

// MaxRuns is the number of a log's runs from which further client IDs of a user share one account.
// An anonymous client could otherwise add a run with each request, and each append searches them all.
// With fewer, a quiet client ID sooner shares the account of a busy one. The value is a guess.
const MaxRuns = 32

// Log is what the rules need of a log. Except for WriteEarly, its methods may be called with
// Backlog.mu held, and must take no lock.
type Log interface {
	// Offline reports whether the log has failed, so that no sync will come.
	Offline() bool
	// Owner returns the tenant that owns the topic.
	Owner() turns.Tenant
	// WritesEarly reports whether WriteEarly may be called.
	WritesEarly() bool
	// WriteEarly sends what the log has now to the disk in the turns of payer, reports its progress
	// with Partition.Written, and then calls done. During a shutdown it may do none of that.
	WriteEarly(payer turns.Tenant, done func())
}

// Partition is one log's part of a Backlog. The log calls Appended, Written and Postpone with the
// lock that orders its appends.
type Partition struct {
	backlog *Backlog
	log     Log

	// Guarded by Backlog.mu.
	runs    []*run
	syncing int64 // a sync has been started for the offsets below this
	writing bool  // an early write is in progress
}

// run is what one tenant has appended to one log between the starts of two syncs.
type run struct {
	account             *account
	partition           *Partition
	since               time.Time
	end                 int64 // offset after its last batch
	unsynced, unwritten int64
	late                bool // whatever its age; see MarkLate
	inRuns, inToWrite   *list.Element
}

// NewPartition returns the part of a log that has no unsynced bytes. It needs no closing.
func (b *Backlog) NewPartition(log Log) *Partition { return &Partition{backlog: b, log: log} }

// Appended counts a batch that ends before the offset end.
func (p *Partition) Appended(writer turns.Tenant, bytes, end int64) {
	b := p.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.log.Offline() { // no sync would remove it
		return
	}
	r := p.openRun(writer)
	r.end = end
	r.unsynced += bytes
	r.account.unsynced += bytes
	if b.o.Disk == nil {
		return
	}
	r.addUnwritten(bytes)
	limits := b.bounds()
	r.offer(limits)
	b.startWrites(r.account, limits)
}

// openRun returns the run that the next batch of writer joins.
func (p *Partition) openRun(writer turns.Tenant) *run {
	for _, r := range p.runs {
		if r.end > p.syncing && r.account.writer == writer {
			return r
		}
	}
	if len(p.runs) >= MaxRuns && writer.ClientID != "" && writer != otherClientIDs(writer) {
		return p.openRun(otherClientIDs(writer))
	}
	a := p.backlog.accounts[writer]
	if a == nil {
		a = &account{writer: writer}
		p.backlog.accounts[writer] = a
	}
	r := &run{account: a, partition: p, since: time.Now()}
	r.inRuns = a.runs.PushBack(r)
	p.runs = append(p.runs, r)
	return r
}

func otherClientIDs(writer turns.Tenant) turns.Tenant {
	writer.ClientID = "_other"
	return writer
}

func (r *run) addUnwritten(bytes int64) {
	r.unwritten += bytes
	r.account.unwritten += bytes
	r.partition.backlog.unwritten += bytes
	if r.unwritten == 0 {
		r.withdraw()
	}
}

// Written lowers the log's unwritten bytes to left, first those of the tenant in whose turn they
// were written.
func (p *Partition) Written(payer turns.Tenant, left int64) {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	written := -left
	for _, r := range p.runs {
		written += r.unwritten
	}
	for _, ofPayer := range []bool{true, false} {
		for _, r := range p.runs {
			if n := min(written, r.unwritten); n > 0 && (r.tenant() == payer) == ofPayer {
				written -= n
				r.addUnwritten(-n)
				p.backlog.repayExcess(r.account, n)
				p.backlog.advance(r.account)
			}
		}
	}
}

// BeginSync makes batches from the offset end on start new runs.
func (p *Partition) BeginSync(end int64) {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	p.syncing = max(p.syncing, end)
}

// MarkLate holds back the log's busy writers until its sync has ended.
func (p *Partition) MarkLate() {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	for _, r := range p.runs {
		if !r.late {
			r.late = true
			r.account.late++
		}
	}
}

// Remove forgets the batches below the offset end, because they are synced or no sync will come.
func (p *Partition) Remove(end int64) {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	p.removeLocked(end)
}

func (p *Partition) removeLocked(end int64) {
	p.runs = slices.DeleteFunc(p.runs, func(r *run) bool {
		if r.end > end {
			return false
		}
		r.addUnwritten(-r.unwritten)
		r.account.unsynced -= r.unsynced
		if r.late {
			r.account.late--
		}
		r.account.runs.Remove(r.inRuns)
		p.backlog.advance(r.account)
		return true
	})
}

// Postpone keeps only the age of a log that ends at the offset end, and whose sync lacks disk space
// or descriptors. Its producers must meet those errors instead of waiting.
func (p *Partition) Postpone(end int64) {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	if len(p.runs) == 0 {
		return
	}
	since := p.runs[0].since
	p.removeLocked(end)
	r := p.openRun(turns.Tenant{})
	r.since = since
	r.end = end
}

// tenant returns whose turns the run takes. The broker's own appends take those of the topic's owner.
func (r *run) tenant() turns.Tenant {
	if w := r.account.writer; w != (turns.Tenant{}) {
		return w.Whole()
	}
	return r.partition.log.Owner()
}

// MainWriter returns the tenant with the most unsynced bytes in the log, or else the topic's owner.
func (p *Partition) MainWriter() turns.Tenant {
	p.backlog.mu.Lock()
	defer p.backlog.mu.Unlock()
	writer := p.log.Owner()
	var most int64
	for _, r := range p.runs {
		if r.unsynced > most {
			most = r.unsynced
			writer = r.tenant()
		}
	}
	return writer
}
