package fetch

import (
	"context"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/group/share"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// await returns once records are acquired, the client is throttled, or the deadline has
// passed. While it waits, the fetch holds no records, locks or quota.
func (f *shareFetchCall) await() error {
	minBytes := max(min(int(f.req.MinBytes), f.maxBytes()), 1)
	for ; f.c.Ctx.Err() == nil; f.c.FetchTime = time.Now() {
		if err := f.locate(); err != nil {
			return err
		}
		topicThrottle, allSkipped := f.skipTopicsInDebt()
		if allSkipped {
			f.c.AddThrottle(topicThrottle)
			return nil
		}
		found, more := f.scan()
		if found == 0 && !more && !f.missed && f.awaitMoves() {
			f.dropRevoked()
			continue
		}
		if found < minBytes && !more && !f.missed && !f.expired() {
			f.park(minBytes-found, wakeAt(f.c, f.limitWaits(), topicThrottle), nil)
			f.dropRevoked()
			continue
		}
		atEnd := !more && !f.missed && !f.downloads.any()
		if done, err := f.acquire(found, atEnd); done || err != nil || f.missed || f.expired() {
			return err
		}
		// Another fetch was faster, or the batches had nothing to deliver.
		f.release()
		f.c.RefundGrant()
	}
	return context.Cause(f.c.Ctx)
}

// awaitMoves parks the fetch if partitions were rejected because they are moving, even beyond its
// deadline. It reports whether it did.
func (f *shareFetchCall) awaitMoves() bool {
	if f.interrupted {
		return false
	}
	var logs []cluster.LogID
	for i := range f.partitions {
		if p := &f.partitions[i]; request.IsMisdirected(p.Err) {
			logs = append(logs, cluster.LogID{Topic: p.Topic, Partition: p.Partition})
		}
	}
	moved, stop := f.c.WatchMoves(logs)
	if moved == nil {
		return false
	}
	defer stop()
	f.park(1, f.c.FetchTime.Add(request.MoveAllowance), moved)
	for i := range f.partitions {
		p := &f.partitions[i]
		if request.IsMisdirected(p.Err) && f.c.Broker.Cluster.Assignment(p.Topic, p.Partition).Leader == f.c.Broker.Cluster.Self() {
			p.log, p.Err = f.c.Broker.Partitions.GetByID(p.Topic, p.Partition)
		}
	}
	return true
}

// dropRevoked fails the partitions of the imports that were revoked during the wait.
func (f *shareFetchCall) dropRevoked() {
	for i := range f.partitions {
		p := &f.partitions[i]
		if err := f.c.ReauthorizeImport(kafka.OpRead, p.name); err != nil {
			p.Err = err
			f.endWait()
		}
	}
}

func (f *shareFetchCall) expired() bool { return !f.c.FetchTime.Before(f.deadline) }

func (f *shareFetchCall) endWait() {
	f.deadline = f.c.Now
	f.interrupted = true
}

// minBlockedWait is the shortest wait of a fetch that its member's own locks block.
const minBlockedWait = time.Millisecond

// limitBlockedWait shortens the wait if a partition has records but needs this member's
// acknowledgements first, which the client cannot send until the fetch returns. The
// wait equals the age of the lock, so a slow member backs off exponentially.
func (f *shareFetchCall) limitBlockedWait(p *sharePartition) {
	if p.BlockedSince.IsZero() || p.Offset >= share.ReadableEnd(p.offsets, f.config.ReadCommitted) {
		return
	}
	f.limitWait(max(f.c.Now.Sub(p.BlockedSince), minBlockedWait))
}

// movedWait is the longest wait of a fetch that includes a partition of another broker.
// Clients repeat such a fetch without a backoff until they know the new leader.
const movedWait = 50 * time.Millisecond

func (f *shareFetchCall) limitWait(d time.Duration) {
	if end := f.c.Now.Add(d); end.Before(f.deadline) {
		f.deadline = end
	}
}

// limitWaits shortens the wait for the partitions that appends cannot help, and returns its end.
func (f *shareFetchCall) limitWaits() time.Time {
	for i := range f.partitions {
		switch p := &f.partitions[i]; {
		case request.IsMisdirected(p.Err):
			f.limitWait(movedWait)
		case !p.readable():
			f.limitBlockedWait(p)
		}
	}
	return f.deadline
}

// park waits until the missing bytes are appended, records become available in the
// group, a download ends, moved is closed, or the deadline passes.
func (f *shareFetchCall) park(missing int, deadline time.Time, moved <-chan struct{}) {
	defer f.c.AddWait(time.Now())
	f.release()
	f.c.Request.Keep(int64((len(f.partitions) + len(f.acks)) * sharePartitionBytes))
	parked, resume := f.c.Request.Park(f.c.Ctx)
	defer resume()
	w := storage.NewWaiter(int64(missing))
	w.Committed = f.config.ReadCommitted
	registrations := make([]storage.Registration, len(f.partitions))
	defer stopAll(registrations)
	for i := range f.partitions {
		if p := &f.partitions[i]; p.readable() {
			p.log.Watch(w, p.offsets.HighWatermark, &registrations[i])
		}
	}
	if f.downloads.any() {
		defer f.downloads.watch(w, f.c.Session)()
	}
	changed, stop := f.session.Watch()
	defer stop()
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-w.C():
	case <-moved:
	case <-changed:
	case <-timer.C:
	case <-parked.Done():
		f.endWait()
	}
}
