package compact

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
)

var errMapFull = errors.New("key map is full")

// pass is one cleaning of one log.
type pass struct {
	log      Log
	state    State
	now      time.Time
	keys     *keyMap
	growth   *growthBudget
	transfer func(ctx context.Context, read, written int) error // accounts for I/O and throttles it
	yield    func(mapBytes int64)                               // lets other passes use the thread

	readBuf, writeBuf []byte
	filter            record.Filter
	keep              []bool // by record of the current batch
	grown             int64  // what the current batch holds of growth

	end         int64             // keys are mapped up to here; later records are left alone
	lastBatches map[int64]bool    // see Log.Prepare
	open        producer.OpenTxns // transactions with batches in the output
	horizon     int64             // earliest delete horizon in the output
}

// run cleans the log with the keys of the offsets [from, to).
func (p *pass) run(ctx context.Context, from, to int64) (err error) {
	p.end = to
	p.horizon = record.NoHorizon
	p.filter.Reserve = func(growth int) error { return p.reserveGrowth(ctx, int64(growth)) }
	if p.lastBatches, err = p.log.Prepare(); err != nil {
		return err
	}
	for _, seg := range p.state.Segments {
		p.yield(p.keys.bytes())
		if err := p.mapKeys(ctx, seg, from); err != nil && !errors.Is(err, errMapFull) {
			return err
		}
	}
	for _, group := range p.state.groups(p.end) {
		p.yield(p.keys.bytes())
		if err := p.log.Replace(ctx, group, p.writeBuf, p.content(ctx, group)); err != nil {
			return err
		}
	}
	return p.log.SaveProgress(Progress{FirstDirty: p.end, Goal: to, Horizon: p.horizon})
}

// scan calls visit for each batch of segments that ends after offset from.
func (p *pass) scan(ctx context.Context, segments []Segment, from int64, visit func(b record.Batch, aborted bool) error) error {
	for _, seg := range segments {
		if seg.Next <= from || seg.Base >= p.end {
			continue
		}
		txns, err := p.log.Aborted(ctx, seg)
		if err != nil {
			return err
		}
		aborted := newAbortedSet(txns)
		for b, err := range p.log.Batches(seg, from, p.readBuf) {
			if err != nil {
				return err
			}
			if err := p.transfer(ctx, len(b), 0); err != nil {
				return err
			}
			if err := visit(b, aborted.contains(b)); err != nil {
				return fmt.Errorf("clean the batch at offset %d: %w", b.BaseOffset(), err)
			}
		}
	}
	return nil
}

// mapKeys adds committed records to the key map. If one does not fit, it lowers
// p.end to that record and returns errMapFull.
func (p *pass) mapKeys(ctx context.Context, seg Segment, from int64) error {
	return p.scan(ctx, []Segment{seg}, from, func(b record.Batch, aborted bool) error {
		if aborted || b.Control() {
			return nil
		}
		err := b.Keys(p.filter.MaxWindow, func(k record.Key) {
			if k.Bytes != nil && k.Offset >= from && k.Offset < p.end && !p.keys.put(k.Bytes, k.Offset) {
				p.end = k.Offset
			}
		})
		if err == nil && p.end < b.NextOffset() {
			return errMapFull
		}
		return err
	})
}

// content returns what remains of a group of segments.
func (p *pass) content(ctx context.Context, group []Segment) Content {
	return func(write func(record.Batch) error) (aborts []storage.AbortedTxn, err error) {
		err = p.scan(ctx, group, 0, func(b record.Batch, aborted bool) error {
			required := p.lastBatches[b.BaseOffset()] || b.NextOffset() == group[len(group)-1].Next
			b, err := p.clean(b, aborted, required)
			if b == nil {
				p.releaseGrowth()
				return err
			}
			if txn, ok := p.open.Apply(b); ok {
				aborts = append(aborts, txn)
			}
			written := len(b)
			err = write(b)
			p.releaseGrowth() // before the throttle, which can wait for long
			return errors.Join(err, p.transfer(ctx, 0, written))
		})
		return aborts, err
	}
}

func (p *pass) reserveGrowth(ctx context.Context, n int64) error {
	if err := p.growth.reserve(ctx, n); err != nil {
		return err
	}
	p.grown = n
	return nil
}

// releaseGrowth frees the current batch if it has reserved memory.
func (p *pass) releaseGrowth() {
	if p.grown > 0 {
		p.filter.Free()
		p.growth.release(p.grown)
		p.grown = 0
	}
}

// clean returns what remains of b, or nil. A required batch keeps at least its header.
func (p *pass) clean(b record.Batch, aborted, required bool) (rest record.Batch, err error) {
	switch {
	case b.BaseOffset() >= p.end, b.Control() && (required || p.open.Start(b.ProducerID()) >= 0):
		return b, nil
	case !aborted || b.Control():
		rest, err = p.cleanRecords(b)
	}
	if rest == nil && err == nil && required {
		return p.filter.Empty(b), nil
	}
	return rest, err
}

// cleanRecords returns b without its obsolete records, or nil if none remain. It
// treats a marker like a tombstone that nothing supersedes.
func (p *pass) cleanRecords(b record.Batch) (record.Batch, error) {
	// A tombstone at or after p.end has not removed the older records of its key yet.
	mapped := b.NextOffset() <= p.end
	marker := b.Control()
	horizon := b.DeleteHorizon()
	expired := mapped && horizon <= p.now.UnixMilli()
	kept := 0
	needsHorizon := false
	p.keep = p.keep[:0]
	err := b.Keys(p.filter.MaxWindow, func(k record.Key) {
		expires := k.Tombstone || marker
		pastHorizon := expires && expired
		superseded := !marker && p.keys.superseded(k.Bytes, k.Offset)
		keep := k.Bytes != nil && !pastHorizon && !superseded
		p.keep = append(p.keep, keep)
		if !keep {
			return
		}
		kept++
		if expires && mapped {
			needsHorizon = true
		}
	})
	if err != nil || kept == 0 {
		return nil, err
	}
	if needsHorizon {
		if retention := p.state.Config.Compaction.DeleteRetention; horizon == record.NoHorizon && retention >= 0 {
			horizon = p.now.Add(retention).UnixMilli()
		}
		p.horizon = min(p.horizon, horizon)
	}
	if kept == len(p.keep) && horizon == b.DeleteHorizon() {
		return b, nil
	}
	return p.filter.Retain(b, p.keep, horizon)
}

// abortedSet holds aborted transactions by producer ID, in offset order.
type abortedSet map[int64][]storage.AbortedTxn

func newAbortedSet(txns []storage.AbortedTxn) abortedSet {
	s := abortedSet{}
	for _, txn := range txns {
		s[txn.ProducerID] = append(s[txn.ProducerID], txn)
	}
	return s
}

// contains reports whether b belongs to one of the transactions. Calls must be in
// offset order.
func (s abortedSet) contains(b record.Batch) bool {
	txns := s[b.ProducerID()]
	for len(txns) > 0 && txns[0].LastOffset < b.BaseOffset() {
		txns = txns[1:]
		s[b.ProducerID()] = txns
	}
	return b.Transactional() && len(txns) > 0 && txns[0].FirstOffset <= b.BaseOffset()
}
