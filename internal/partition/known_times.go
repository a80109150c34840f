package partition

import (
	"context"
	"sync"

	"kaasd/internal/storage"
)

// knownTimes remembers the first and the largest timestamp of a partition, for which lag monitors
// ask again and again.
//
// The batch that holds a new result does not count as searched. That is so once per batch, and so
// these reads are bounded by what producers and the cleaner write.
type knownTimes struct {
	mu             sync.Mutex
	first, largest knownTime
}

type knownTime struct {
	valid    bool
	version  logVersion
	found    storage.TimeOffset
	freeFrom int64 // batches below this offset count as searched
}

// logVersion is what the result of a lookup depends on.
type logVersion struct {
	start, highWatermark int64
	epoch                int32
	rewrites             uint64
}

// search looks up a time or MaxTimestamp. o must have been read before the call.
func (p *Partition) search(ctx context.Context, timestamp int64, o storage.Offsets) (storage.TimeOffset, error) {
	if p.times.Load() == nil {
		p.times.CompareAndSwap(nil, new(knownTimes))
	}
	times := p.times.Load()
	known := &times.first
	version := logVersion{start: o.Start, epoch: o.Epoch, rewrites: p.log.Rewrites()}
	if timestamp == MaxTimestamp {
		known = &times.largest
		version.highWatermark = o.HighWatermark
	}
	if found, ok := times.get(known, version); ok && found.Timestamp >= timestamp {
		_, err := p.log.Epochs() // fails if the log is offline, deleted or has moved
		return found, err
	}

	var found storage.TimeOffset
	var err error
	if timestamp == MaxTimestamp {
		found, err = p.log.MaxTimestamp(ctx)
	} else {
		found, err = p.log.OffsetFor(ctx, timestamp)
	}
	isFirstOrLargest := timestamp == MaxTimestamp || timestamp == 0 || found.Offset == o.Start
	if err == nil && found.Offset >= 0 && isFirstOrLargest {
		times.put(known, version, found, storage.SearchedIn(ctx))
	}
	return found, err
}

func (t *knownTimes) get(k *knownTime, version logVersion) (storage.TimeOffset, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return k.found, k.valid && k.version == version
}

// put stores a result, and deducts its batch from searched, which may be nil.
func (t *knownTimes) put(k *knownTime, version logVersion, found storage.TimeOffset, searched *storage.Searched) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if version.rewrites > k.version.rewrites {
		k.freeFrom = 0
	}
	k.valid = true
	k.version = version
	k.found = found
	if searched != nil && searched.LastOffset >= k.freeFrom {
		searched.Bytes -= searched.LastSize
		k.freeFrom = searched.LastOffset + 1
	}
}
