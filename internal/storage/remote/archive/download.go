package archive

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

const (
	readAheadBlocks = 8

	// With many readers, blocks that are read far ahead evict each other and are downloaded
	// twice. For crowdedFor after such an eviction, only crowdedReadAheadBlocks are.
	crowdedReadAheadBlocks = 3
	crowdedFor             = time.Minute
)

// download passes a range of a segment to consume.
func (l *Log) download(ctx context.Context, s segment, pos, size int64, consume func(io.Reader) error) error {
	name := s.id.name(l.id, segmentSuffix)
	body, err := l.store.o.Bucket.Get(ctx, name, pos, size)
	if err == nil {
		err = consume(body)
		body.Close()
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	err = fmt.Errorf("read %s at byte %d: %w", name, pos, err)
	if l.ctx.Err() == nil && l.current.Load().contains(s) { // otherwise it may be deleted
		l.store.countDamage(err)
		l.report("cannot read segment", err)
	}
	return err
}

// block returns the cached copy of a block, which the caller must release.
func (l *Log) block(ctx context.Context, s segment, b block, miss storage.Miss) (*entry[*blockFile], error) {
	const page = 4 << 10 // the least that a file occupies
	return l.store.blocks.get(ctx, cacheKey{l.id, s.id, b.pos}, max(b.size, page), miss, func(ctx context.Context) (*blockFile, error) {
		path, file, err := l.store.createFile()
		if err != nil {
			l.report("cannot write to the cache", err)
			return nil, err
		}
		f := &blockFile{fs: l.store.o.FS, path: path, end: boundary{b.size, b.next}}
		err = l.download(ctx, s, b.pos, b.size, func(body io.Reader) (err error) {
			f.marks, err = copyBlock(io.NewOffsetWriter(file, 0), body, b)
			return err
		})
		if err := cmp.Or(err, file.Close()); err != nil {
			f.remove()
			return nil, err
		}
		return f, nil
	})
}

// copyBlock copies and verifies a block, and returns its blockFile.marks.
func copyBlock(w io.Writer, r io.Reader, b block) ([]boundary, error) {
	var at boundary
	sum := crc32.New(castagnoli)
	marks := []boundary{at}
	err := scanHeaders(io.TeeReader(r, io.MultiWriter(w, sum)), b.size, func(header record.Batch) error {
		if at.pos-marks[len(marks)-1].pos >= markInterval {
			marks = append(marks, at)
		}
		at = at.after(header)
		return nil
	})
	matches := int64(sum.Sum32()) == b.checksum && at.offset == b.next
	if err == nil && !matches {
		err = fmt.Errorf("%w: checksum mismatch", ErrCorrupt)
	}
	return marks, err
}

// readAhead starts loading the first blocks that end after offset from. It does nothing
// if they would compete with blocks that the reader's own tenant is waiting for. Other
// tenants' blocks have their own turns.
func (l *Log) readAhead(ctx context.Context, segments []segment, from int64) {
	pending := l.store.blocks.pendingOf(ctx)
	left := min(readAheadBlocks, maxRunningLoads-pending, int(l.store.o.CacheBytes/(8*blockBytes)))
	if time.Since(l.store.blocks.lastWaste()) < crowdedFor {
		left = min(left, crowdedReadAheadBlocks)
	}
	for _, s := range segments {
		if left <= 0 {
			return
		}
		if s.next <= from {
			continue
		}
		blocks, err := l.blocks(ctx, s, from, storage.MissLoad)
		if err != nil {
			return
		}
		for _, b := range blocks[:min(left, len(blocks))] {
			if e, err := l.block(ctx, s, b, storage.MissLoad); err == nil {
				e.release()
			}
		}
		left -= len(blocks)
	}
}
