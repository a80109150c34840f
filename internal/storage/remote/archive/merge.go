package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
)

const (
	mergeWidth = 16

	// A merge reads segments of up to smallSegmentBytes into memory. Larger ones pass through
	// the cache and compete with consumers, so only maxLargeMerges do that at once.
	smallSegmentBytes = 512 << 10
	maxLargeMerges    = 4
)

// planMerge returns the segments to merge next, or nil. It looks for mergeWidth adjacent
// small segments of one level, and takes as many of them as the limits allow. Unlike
// sizes, levels keep the number of segments and of rewrites logarithmic in bursty logs too.
func planMerge(segments []segment, phase float64, maxBytes int64, maxSpan time.Duration) []segment {
	for ; len(segments) >= mergeWidth; segments = segments[1:] {
		run := segments[:mergeWidth]
		first := segments[0]
		if slices.ContainsFunc(run, func(s segment) bool { return s.level != first.level || s.size >= checkpointBytes }) {
			continue
		}
		if !hasWaited(first, segments[mergeWidth:], phase) {
			continue
		}
		for ; len(run) > 1; run = run[:len(run)-1] {
			if sizeOf(run) <= maxBytes && run[len(run)-1].lastWrite-first.firstWrite <= maxSpan.Milliseconds() {
				return run
			}
		}
	}
	return nil
}

// hasWaited reports whether enough segments follow a full run that begins with first.
//
// Evenly written logs complete their runs together, so each waits for another part of the time
// that its next run takes. Counting that time in checkpoints spreads the higher levels as finely
// as the first. Up to mergeWidth-1 more segments of the run's level can gather meanwhile.
func hasWaited(first segment, later []segment, phase float64) bool {
	checkpoints := func(s segment) float64 { return math.Pow(mergeWidth, float64(s.level)) }
	left := math.Floor(phase * mergeWidth * checkpoints(first))
	for i := 0; i < len(later) && left > 0; i++ {
		left -= checkpoints(later[i])
	}
	return left <= 0
}

// mergePhase returns a number from 0 to 1. Those of a topic's partitions cover that range evenly,
// and topics differ at random. Every broker gets the same, so a move makes no merge due.
func mergePhase(p storage.Partition) float64 {
	if p.IsInternal() { // a new coordinator downloads each segment before it serves
		return 0
	}
	topic := float64(binary.BigEndian.Uint32(p.ID[12:])) / (1 << 32)
	_, phase := math.Modf(topic + float64(p.Partition)*math.Phi)
	return phase
}

// merge runs all merges that are due. Calls must not overlap.
func (l *Log) merge() error {
	for {
		m := l.current.Load()
		c := l.config.Load()
		from := l.mergeFrom
		if c.Compact { // clean segments must not count as dirty again
			from = max(from, m.progress.FirstDirty)
		}
		run := planMerge(m.from(from), mergePhase(l.o.Partition), l.rewriteBytes(c), segmentAge(c))
		cleaning := c.Compact && l.cleaning.Load()
		if run == nil || cleaning {
			return nil
		}
		if err := l.mergeRun(run); err != nil {
			if IsDamage(err) {
				l.mergeFrom = run[len(run)-1].next
			}
			return err
		}
	}
}

// mergeRun takes slots in proportion to its output, so that merges fill at most half of
// the cache.
func (l *Log) mergeRun(run []segment) error {
	slots := int64(maxMerges / maxLargeMerges)
	if size := sizeOf(run); size <= mergeWidth*smallSegmentBytes {
		slots = min(slots, 1+2*maxMerges*size/max(l.store.o.CacheBytes, 1))
	}
	if err := l.store.mergeSlots.Acquire(l.ctx, slots); err != nil {
		return err
	}
	defer l.store.mergeSlots.Release(slots)
	return l.replace(l.ctx, run, byMerge, l.concatenate(run))
}

// scanForMerge visits the batches of the first segment of run.
func (l *Log) scanForMerge(run []segment, visit func(record.Batch) error) error {
	s := run[0]
	if s.size == 0 || s.size > smallSegmentBytes {
		return l.scanSegment(l.ctx, run, 0, visit)
	}
	data := bytes.NewBuffer(make([]byte, 0, s.size))
	err := l.download(l.ctx, s, 0, s.size, func(body io.Reader) error {
		data.Reset()
		_, err := copyBlock(data, body, block{size: s.size, next: s.next, checksum: s.checksum})
		return err
	})
	switch {
	case err == nil:
		return scanBatches(data, s.size, visit)
	case !l.current.Load().contains(s):
		return compact.ErrStale
	}
	return err
}

func (l *Log) concatenate(run []segment) compact.Content {
	return func(write func(record.Batch) error) (aborted []storage.AbortedTxn, err error) {
		for i, s := range run {
			if err := l.scanForMerge(run[i:], write); err != nil {
				return nil, err
			}
			if s.firstAborted < s.next {
				x, err := l.index(l.ctx, s, storage.MissWait)
				if err != nil {
					return nil, err
				}
				aborted = append(aborted, x.aborted...)
			}
		}
		return aborted, nil
	}
}

// rewriteBytes limits the input of replace, whose output takes space from the cache.
func (l *Log) rewriteBytes(c *storage.Config) int64 {
	limit := segmentBytes(c.SegmentLimit(l.current.Load().Size))
	return min(limit, max(l.store.o.CacheBytes/(2*maxLargeMerges), blockBytes))
}

// rewrite is the reason for replacing segments, and a metric label.
type rewrite string

const (
	byMerge      rewrite = "merge"
	byCompaction rewrite = "compaction"
)

// replace replaces adjacent segments with one that holds content. It returns
// compact.ErrStale if one of them is no longer in the log.
func (l *Log) replace(ctx context.Context, old []segment, reason rewrite, content compact.Content) error {
	l.store.blocks.reserve(sizeOf(old))
	defer l.store.blocks.reserve(-sizeOf(old))
	path, file, err := l.store.createFile()
	if err != nil {
		return err
	}
	defer func() { _ = l.store.o.FS.Remove(path) }() // the next startup empties the directory
	defer file.Close()

	before := l.current.Load()
	w := l.newSegment(old[0].base, file, 0)
	out := bufio.NewWriterSize(io.NewOffsetWriter(file, 0), int(min(bufferBytes, sizeOf(old))))
	aborted, err := content(func(b record.Batch) error {
		_, err := out.Write(b)
		return cmp.Or(err, w.add(b, before.maxTimestampOf(b)))
	})
	if err := cmp.Or(err, out.Flush()); err != nil {
		return err
	}
	w.setAborted(aborted)
	w.firstWrite, w.lastWrite = old[0].firstWrite, old[len(old)-1].lastWrite
	if reason == byMerge {
		w.level = old[0].level + 1
	}
	err = l.update(ctx, []*segmentWriter{w}, func(m *manifest) error {
		rest := m.from(w.base)
		if len(rest) < len(old) || !slices.Equal(rest[:len(old)], old) {
			return compact.ErrStale
		}
		m.segments = slices.Concat(m.segments[:len(m.segments)-len(rest)], []segment{w.segment}, rest[len(old):])
		if reason == byCompaction {
			m.Compacted = max(m.Compacted, w.next)
			m.rewrites++
		}
		return nil
	})
	if err == nil {
		l.store.metrics.segments.WithLabelValues(string(reason)).Inc()
	}
	return err
}
