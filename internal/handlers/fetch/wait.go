package fetch

import (
	"context"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// await reads until min_bytes are available, a read reaches a limit or fails, or
// max_wait_ms has passed. A fetch without records waits for its downloads even if min_bytes is 0.
// It also waits for moves (request/move.go), even beyond max_wait_ms.
// While it waits, the fetch holds no records and no quota, and its request memory can be
// reclaimed. It returns an error if the client disconnects.
func (f *fetchCall) await(req *message.FetchRequest) error {
	f.c.FetchTime = f.c.Now
	minBytes := min(max(int(req.MinBytes), 0), f.maxBytes)
	deadline := f.c.Now.Add(time.Duration(req.MaxWaitMs) * time.Millisecond)
	for {
		throttle, allSkipped := f.skipTopicsInDebt()
		f.miss = onMiss(f.c)
		f.read(f.maxBytes)
		backlogInDebt := f.miss == storage.MissSkip && f.hasBacklog()
		if allSkipped || backlogInDebt {
			return nil // the client is throttled
		}
		if f.downloads.any() {
			minBytes = max(minBytes, 1)
		}
		noPartitions := len(f.partitions) == 0 && !f.session.Incremental()
		done := f.found >= minBytes || f.more || f.failed || f.interrupted || noPartitions || !f.c.FetchTime.Before(deadline)
		moved, stopWatch := f.watchMoves()
		if done && moved == nil {
			return nil
		}
		req.Topics, req.ForgottenTopicsData = nil, nil // already resolved; free the memory
		f.c.Request.Keep(int64(len(f.partitions)*waitingPartitionBytes + f.topics*waitingTopicBytes))
		var err error
		if moved == nil {
			err = f.park(minBytes-f.found, wakeAt(f.c, deadline, throttle), nil)
		} else {
			err = f.park(1, f.c.FetchTime.Add(request.MoveAllowance), moved)
			stopWatch()
			f.resolveArrived()
		}
		if err != nil {
			return err
		}
		if err := f.addChanged(); err != nil {
			return err
		}
		f.dropRevoked()
	}
}

// watchMoves starts the wait for the rejected partitions, unless the fetch has records to deliver.
func (f *fetchCall) watchMoves() (ended <-chan struct{}, stop func()) {
	if !f.failed || f.found > 0 || f.interrupted {
		return nil, nil
	}
	var logs []cluster.LogID
	for fp, t := range f.misdirected {
		logs = append(logs, cluster.LogID{Topic: t.ID, Partition: fp.Index})
	}
	return f.c.WatchMoves(logs)
}

// resolveArrived looks up the rejected partitions that this broker has loaded meanwhile.
func (f *fetchCall) resolveArrived() {
	for fp, t := range f.misdirected {
		if f.c.Broker.Leads(t, fp.Index) {
			fp.log, fp.err = readableLog(f.c, t, fp.Index)
		}
	}
}

// misdirected yields the partitions whose logs this broker did not hold.
func (f *fetchCall) misdirected(yield func(*fetchPartition, *metadata.Topic) bool) {
	for i := range f.partitions {
		fp := &f.partitions[i]
		if !request.IsMisdirected(fp.err) {
			continue
		}
		if t, ok := f.c.Topics().Topic(fp.name); ok && !yield(fp, t) {
			return
		}
	}
}

// dropRevoked fails the partitions of the imports that were revoked during the wait.
func (f *fetchCall) dropRevoked() {
	if !f.c.Names.HasImports() {
		return
	}
	for i := range f.partitions {
		fp := &f.partitions[i]
		if err := f.c.ReauthorizeImport(kafka.OpRead, fp.name); err != nil {
			fp.log, fp.err = nil, err
		}
	}
}

// addChanged adds the idle partitions of the session that have changed during the wait.
func (f *fetchCall) addChanged() error {
	if !f.session.Incremental() {
		return nil
	}
	positions, current := f.session.Changed()
	f.interrupted = f.interrupted || !current
	if positions == nil {
		return nil
	}
	if err := f.resolve(positions); err != nil {
		return err
	}
	for i := range f.partitions {
		fp := &f.partitions[i]
		fp.err = f.readError(fp.err) // it existed when the request arrived
	}
	return nil
}

// onMiss returns how a fetch treats records that are not cached. A client in debt would
// not receive them, so it starts no download.
func onMiss(c *request.Call) storage.Miss {
	if c.Broker.Clustered() && c.Quotas().FetchInDebt(c.FetchTime) {
		return storage.MissSkip
	}
	return storage.MissLoad
}

// park waits until the missing bytes are appended, a download ends, moved is closed or the deadline
// passes. Shutdown and memory pressure end the wait early.
func (f *fetchCall) park(missing int, deadline time.Time, moved <-chan struct{}) error {
	start := time.Now()
	f.release()
	parked, resume := f.c.Request.Park(f.c.Ctx)
	defer resume()
	w := storage.NewWaiter(int64(missing))
	w.Committed = f.committed
	registrations := make([]storage.Registration, len(f.partitions))
	defer f.unwatch(registrations)
	for i := range f.partitions {
		if fp := &f.partitions[i]; fp.err == nil {
			fp.log.Watch(w, fp.offsets.highWatermark, &registrations[i])
		}
	}
	if f.session.Incremental() {
		f.session.Watch(w)
		defer f.session.Unwatch(w)
	}
	if f.downloads.any() {
		defer f.downloads.watch(w, f.c.Session)()
	}
	timer := time.NewTimer(deadline.Sub(start))
	defer timer.Stop()
	select {
	case <-w.C():
	case <-moved:
	case <-timer.C:
	case <-parked.Done():
		f.interrupted = true
	}
	f.c.FetchTime = time.Now()
	f.c.AddWait(start)
	return context.Cause(f.c.Ctx) // non-nil if the client disconnected
}

// unwatch ends the registrations of a wait, and notes which partitions the next read can leave out.
func (f *fetchCall) unwatch(registrations []storage.Registration) {
	stopAll(registrations)
	// No log reports the end of a lease. And while one partition moves, the others may follow.
	settled := f.c.Broker.Cluster.Serving() && !f.failed
	for i := range f.partitions {
		fp := &f.partitions[i]
		fp.unchanged = settled && !registrations[i].Notified() && f.isIdle(fp)
	}
}

func stopAll(registrations []storage.Registration) {
	for i := range registrations {
		registrations[i].Stop()
	}
}
