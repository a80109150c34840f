package partition

import (
	"context"

	"kaasd/internal/storage"
)

// Special timestamps for ListOffset, with their protocol values.
const (
	Latest                = -1
	Earliest              = -2
	MaxTimestamp          = -3 // KIP-734
	EarliestLocal         = -4 // KIP-405
	LatestTiered          = -5 // KIP-1005
	EarliestPendingUpload = -6 // KIP-1023
)

// NoOffset is the result of a lookup that fails or matches no record.
var NoOffset = storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}

// ListOffset returns the first record at or after timestamp (Unix ms), or the
// offset that a special timestamp selects. Records are visible up to the high
// watermark, or with readCommitted up to the last stable offset.
func (p *Partition) ListOffset(ctx context.Context, leaderEpoch int32, timestamp int64, readCommitted bool) (found storage.TimeOffset, err error) {
	o := p.log.Offsets()
	if err := checkEpoch(leaderEpoch, o.Epoch); err != nil {
		return NoOffset, err
	}
	end := o.HighWatermark
	if readCommitted {
		end = o.LastStable
	}
	switch timestamp {
	case Latest:
		if o.End == 0 { // also the offsets of a log that cannot be loaded, which must be an error
			return p.earliest()
		}
		return storage.TimeOffset{Offset: end, Timestamp: -1, Epoch: o.Epoch}, nil
	case Earliest, EarliestLocal:
		return p.earliest()
	case LatestTiered, EarliestPendingUpload: // there is no tiered storage
		return NoOffset, nil
	}
	found, err = p.search(ctx, timestamp, o)
	if err != nil || found.Offset < 0 || found.Offset >= end {
		return NoOffset, err
	}
	return found, nil
}

// earliest returns the log start offset and its leader epoch, which is the current one
// if the log is empty. It reads no records, which might have to be downloaded.
func (p *Partition) earliest() (storage.TimeOffset, error) {
	epochs, err := p.log.Epochs()
	if err != nil {
		return NoOffset, err
	}
	start := p.log.Offsets().Start
	return storage.TimeOffset{Offset: start, Timestamp: -1, Epoch: epochs.TruncateStart(start)[0].Epoch}, nil
}
