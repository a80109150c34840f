package handlers

import (
	"context"
	"time"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/storage"
)

// await returns once records are acquired, the client is throttled, or the deadline has
// passed. While it waits, the fetch holds no records, locks or quota.
func (f *shareFetchCall) await() error {
	minBytes := max(min(int(f.req.MinBytes), f.maxBytes()), 1)
	for ; f.c.ctx.Err() == nil; f.c.fetchTime = time.Now() {
		if err := f.locate(); err != nil {
			return err
		}
		topicThrottle, allSkipped := f.skipTopicsInDebt()
		if allSkipped {
			f.c.throttle = topicThrottle
			return nil
		}
		found, more := f.scan()
		if found < minBytes && !more && !f.missed && !f.expired() {
			f.park(minBytes-found, topicThrottle)
			f.dropRevoked()
			continue
		}
		atEnd := !more && !f.missed && !f.downloads.any()
		if done, err := f.acquire(found, atEnd); done || err != nil || f.missed || f.expired() {
			return err
		}
		// Another fetch was faster, or the batches had nothing to deliver.
		f.release()
		f.c.refundGrant()
	}
	return context.Cause(f.c.ctx)
}

// dropRevoked fails the partitions of the imports that were revoked during the wait.
func (f *shareFetchCall) dropRevoked() {
	for i := range f.partitions {
		p := &f.partitions[i]
		if err := f.c.reauthorizeImport(kafka.OpRead, p.name); err != nil {
			p.Err = err
			f.endWait()
		}
	}
}

func (f *shareFetchCall) expired() bool { return !f.c.fetchTime.Before(f.deadline) }

func (f *shareFetchCall) endWait() { f.deadline = f.c.now }

// minBlockedWait is the shortest wait of a fetch that its member's own locks block.
const minBlockedWait = time.Millisecond

// limitBlockedWait shortens the wait if a partition has records but needs this member's
// acknowledgements first, which the client cannot send until the fetch returns. The
// wait equals the age of the lock, so a slow member backs off exponentially.
func (f *shareFetchCall) limitBlockedWait(p *sharePartition) {
	if p.BlockedSince.IsZero() || p.Offset >= share.ReadableEnd(p.offsets, f.config.ReadCommitted) {
		return
	}
	f.limitWait(max(f.c.now.Sub(p.BlockedSince), minBlockedWait))
}

// movedWait is the longest wait of a fetch that includes a partition of another broker.
// Clients repeat such a fetch without a backoff until they know the new leader.
const movedWait = 50 * time.Millisecond

func (f *shareFetchCall) limitWait(d time.Duration) {
	if end := f.c.now.Add(d); end.Before(f.deadline) {
		f.deadline = end
	}
}

// park waits until the missing bytes are appended, records become available in the
// group, a download or a topic's throttle ends, or the deadline passes.
func (f *shareFetchCall) park(missing int, topicThrottle bucket.Throttle) {
	defer f.c.addWait(time.Now())
	f.release()
	f.c.request.Keep(int64((len(f.partitions) + len(f.acks)) * sharePartitionBytes))
	parked, resume := f.c.request.Park(f.c.ctx)
	defer resume()
	w := storage.NewWaiter(int64(missing))
	w.Committed = f.config.ReadCommitted
	for i := range f.partitions {
		switch p := &f.partitions[i]; {
		case p.readable():
			defer p.log.Watch(w, p.offsets.HighWatermark)()
		case kafka.CodeOf(p.Err) == kafka.NotLeaderOrFollower:
			f.limitWait(movedWait)
		default:
			f.limitBlockedWait(p)
		}
	}
	if f.downloads.any() {
		defer f.downloads.watch(w, f.c.session)()
	}
	changed, stop := f.session.Watch()
	defer stop()
	timer := time.NewTimer(time.Until(f.c.wakeAt(f.deadline, topicThrottle)))
	defer timer.Stop()
	select {
	case <-w.C():
	case <-changed:
	case <-timer.C:
	case <-parked.Done():
		f.endWait()
	}
}
