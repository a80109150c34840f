package provision

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/remote/wal"
)

// walBlock identifies a block of a WAL object.
type walBlock struct {
	incarnation string
	object      int64
	wal.Extent
}

// walBatch locates a batch in a WAL.
type walBatch struct {
	block    *walBlock
	position int64 // in the block
	header   record.Batch
}

// listWALs returns the numbers of the objects of each incarnation, in order.
func (r *recoverer) listWALs(ctx context.Context) (map[string][]int64, error) {
	wals := map[string][]int64{}
	for info, err := range r.o.Bucket.List(ctx, wal.ObjectPrefix) {
		if err != nil {
			return nil, fmt.Errorf("list the WALs: %w", err)
		}
		incarnation := path.Base(path.Dir(info.Name))
		n, _ := strconv.ParseInt(path.Base(info.Name), 10, 64)
		if n > 0 && info.Name == wal.ObjectName(incarnation, n) {
			wals[incarnation] = append(wals[incarnation], n)
		}
	}
	return wals, nil
}

// findTails reads the directories of all WALs and sets the tail of each log.
func (r *recoverer) findTails(ctx context.Context) error {
	r.progress = Progress{Step: "reading WAL objects"}
	for _, numbers := range r.wals {
		r.progress.TotalLogs += len(numbers)
	}
	found := map[wal.LogID][]walBatch{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for incarnation, numbers := range r.wals {
		g.Go(func() error {
			s := walScan{recoverer: r, incarnation: incarnation, found: map[wal.LogID][]walBatch{}}
			err := s.read(ctx, numbers)
			r.mu.Lock()
			defer r.mu.Unlock()
			for id, batches := range s.found {
				found[id] = append(found[id], batches...)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for id, batches := range found {
		l := r.findOrAddLog(id)
		r.chooseTail(l, batches)
		r.lastEpoch = max(r.lastEpoch, batches[len(batches)-1].header.LeaderEpoch())
	}
	return nil
}

// walScan collects the batches of one WAL that a log may need.
type walScan struct {
	*recoverer
	incarnation string
	found       map[wal.LogID][]walBatch
	aboveFloor  bool // a batch without a checkpoint has been seen
}

// read stops at the first missing object above the floor. The head never passed that
// object, so nothing after it was acknowledged. Objects below the floor are deleted in
// any order.
func (s *walScan) read(ctx context.Context, numbers []int64) error {
	reader := wal.Reader{Bucket: s.o.Bucket, Incarnation: s.incarnation}
	for len(numbers) > 0 {
		count := 1
		for count < len(numbers) && numbers[count] == numbers[count-1]+1 {
			count++
		}
		last := numbers[count-1]
		for d, err := range reader.Directories(ctx, numbers[0], last) {
			if wal.IsDamage(err) {
				s.warn("records may be lost: %v", err)
			} else if err != nil {
				return err
			}
			s.add(d)
			s.advance(1, 0)
		}
		numbers = numbers[count:]
		if len(numbers) > 0 && s.aboveFloor {
			s.warn("%s is missing, as it is if a crash interrupts its upload; later objects that are not replayed: %d",
				wal.ObjectName(s.incarnation, last+1), len(numbers))
			s.advance(len(numbers), 0)
			return nil
		}
	}
	return nil
}

func (s *walScan) add(d wal.Directory) {
	for _, described := range d.Blocks {
		block := &walBlock{s.incarnation, d.Number, described.Extent}
		for _, run := range described.Runs {
			if _, exists := s.partition(run.Log); !exists {
				continue
			}
			base := s.logs[run.Log].base()
			for position, header := range run.Headers() {
				if header.LeaderEpoch() < s.old.FirstEpoch { // an earlier recovery has replayed or dropped it
					continue
				}
				archived := base.covers(header)
				s.aboveFloor = s.aboveFloor || !archived
				if !archived || base.incomplete {
					s.found[run.Log] = append(s.found[run.Log], walBatch{block, position, header})
				}
			}
		}
	}
}

// chooseTail selects the batches that continue the log's manifest, and sorts batches.
func (r *recoverer) chooseTail(l *recoveredLog, batches []walBatch) {
	// An epoch's last batches can be in a successor's WAL, which has inherited them from etcd.
	slices.SortStableFunc(batches, func(a, b walBatch) int {
		return cmp.Or(cmp.Compare(a.header.LeaderEpoch(), b.header.LeaderEpoch()), cmp.Compare(a.header.BaseOffset(), b.header.BaseOffset()))
	})
	// A later epoch that began at offset 0 shows that the cluster never used the manifest.
	// One that lacks segments is of no use if the WALs still hold the whole log.
	whole, _ := manifestChoice{}.tail(batches)
	if len(whole) > 0 {
		unused := whole[0].header.LeaderEpoch() > l.manifest.epoch
		replaceable := l.manifest.incomplete && whole[len(whole)-1].header.NextOffset() >= l.manifest.end
		if unused || replaceable {
			l.manifest = manifestChoice{}
		}
	}
	tail, gap := l.manifest.tail(batches)
	l.tail = tail
	if gap != nil {
		r.warn("%s: the records from offset %d in %s follow a gap and are not recovered",
			l.TopicPartition, gap.header.BaseOffset(), wal.ObjectName(gap.block.incarnation, gap.block.object))
	}
}

// covers reports whether the manifest has the offsets of a batch, from its epoch or a
// later one.
func (m manifestChoice) covers(header record.Batch) bool {
	return header.BaseOffset() < m.end && header.LeaderEpoch() <= m.epoch
}

// tail returns the batches that follow the manifest, and the first one after a gap, if
// there is any. batches are sorted by epoch and offset.
//
// Each owner began at the committed end of the log. Whatever a lower epoch has from that
// offset on was therefore written after the fence, and never acknowledged.
func (m manifestChoice) tail(batches []walBatch) (tail []walBatch, gap *walBatch) {
	end := m.end
	for i, b := range batches {
		if m.covers(b.header) || b.header.LeaderEpoch() < m.lastBatchEpoch {
			continue
		}
		offset := b.header.BaseOffset()
		if offset != end {
			n, overlaps := slices.BinarySearchFunc(tail, offset, func(t walBatch, offset int64) int { return cmp.Compare(t.header.BaseOffset(), offset) })
			if !overlaps {
				gap = cmp.Or(gap, &batches[i])
				continue
			}
			tail = tail[:n]
		}
		tail = append(tail, b)
		end = b.header.NextOffset()
		gap = nil // what an earlier epoch had after a gap was not committed either
	}
	return tail, gap
}
