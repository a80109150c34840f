package wal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/storage/object"
)

const (
	firstReadBytes = 64 << 10 // covers the directories of most objects
	readAhead      = 80       // summaries that Directories loads at once; a WAL of 2,400 objects has 75
	largeReadAhead = 8        // the same for large or incomplete summaries, which bounds memory and requests
	largeHeadBytes = 256 << 10
	parallelReads  = 16 // for the objects that a summary does not cover
	readAttempts   = 3
)

// Reader reads the WAL of one incarnation.
type Reader struct {
	Bucket      object.Bucket
	Incarnation string
}

// CopyBlock writes a block of object n to w through buf. The bytes are valid only if
// it returns nil.
func (r Reader) CopyBlock(ctx context.Context, w io.Writer, n int64, e Extent, buf []byte) error {
	name := ObjectName(r.Incarnation, n)
	body, err := r.Bucket.Get(ctx, name, e.Position, e.Size)
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	defer body.Close()
	sum := crc32.New(castagnoli)
	size, err := io.CopyBuffer(io.MultiWriter(w, sum), io.LimitReader(body, e.Size), buf)
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	if size != e.Size || sum.Sum32() != e.CRC {
		return fmt.Errorf("read %s: %w: the block at %d is truncated or fails its checksum", name, ErrCorrupt, e.Position)
	}
	return nil
}

// Directories yields the directories of the objects from first to last, in order. For
// one that is unreadable it yields only the number, with an error that satisfies
// IsDamage. It stops after any other error.
func (r Reader) Directories(ctx context.Context, first, last int64) iter.Seq2[Directory, error] {
	type result struct {
		list []lookup
		err  error
	}
	return func(yield func(Directory, error) bool) {
		var wg sync.WaitGroup
		defer wg.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var queue []chan result
		var turns []context.CancelFunc // let the groups in queue make large reads
		for next := first; next <= last || len(queue) > 0; queue, turns = queue[1:], turns[1:] {
			for next <= last && len(queue) < readAhead {
				from, to := next, min(last, (next+summaryInterval-1)/summaryInterval*summaryInterval)
				done := make(chan result, 1)
				waiting, giveTurn := context.WithCancel(ctx)
				turns = append(turns, giveTurn)
				if to == last { // it has no summary yet, so it takes the longest
					giveTurn()
				}
				wg.Go(func() {
					list, err := r.readGroup(ctx, from, to, waiting.Done())
					done <- result{list, err}
				})
				queue, next = append(queue, done), to+1
			}
			for _, giveTurn := range turns[:min(largeReadAhead, len(turns))] {
				giveTurn()
			}
			group := <-queue[0]
			if group.err != nil {
				yield(Directory{}, group.err)
				return
			}
			for _, found := range group.list {
				if !yield(found.Directory, found.damage) {
					return
				}
			}
		}
	}
}

// lookup is the directory of an object, or the reason why it is unreadable.
type lookup struct {
	Directory
	damage error
}

// readGroup returns the directories of a range of objects. It reads the last object
// first, because that may repeat the others. It makes large or further reads once turn is closed.
func (r Reader) readGroup(ctx context.Context, first, last int64, turn <-chan struct{}) ([]lookup, error) {
	summary, err := r.readHead(ctx, last, turn)
	if err != nil && !IsDamage(err) {
		return nil, err
	}
	list := make([]lookup, last-first+1)
	for _, d := range summary {
		if d.Number >= first && d.Number <= last {
			list[d.Number-first].Directory = d
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)
	for i := range list {
		if list[i].Number != 0 {
			continue
		}
		<-turn
		g.Go(func() (err error) {
			list[i], err = r.lookUp(ctx, first+int64(i), turn)
			return err
		})
	}
	return list, g.Wait()
}

// lookUp reads the directory of object n from that object, or else from the next one.
func (r Reader) lookUp(ctx context.Context, n int64, turn <-chan struct{}) (lookup, error) {
	var damage error
	for _, source := range []int64{n, n + 1} {
		list, err := r.readHead(ctx, source, turn)
		if err != nil && !IsDamage(err) {
			return lookup{}, err
		}
		if i := slices.IndexFunc(list, func(d Directory) bool { return d.Number == n }); i >= 0 {
			return lookup{Directory: list[i]}, nil
		}
		damage = cmp.Or(damage, err)
	}
	return lookup{Directory{Number: n}, damage}, nil
}

// readHead returns the directories in object n, of which the last is its own.
func (r Reader) readHead(ctx context.Context, n int64, turn <-chan struct{}) ([]Directory, error) {
	name := ObjectName(r.Incarnation, n)
	var raw bytes.Buffer
	err := r.readUpTo(ctx, name, &raw, firstReadBytes)
	if size, _ := headSize(raw.Bytes()); err == nil && size > firstReadBytes { // decodeHead reports a bad header
		if size > largeHeadBytes {
			<-turn
		}
		err = r.readUpTo(ctx, name, &raw, size)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	list, err := decodeHead(raw.Bytes())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if len(list) == 0 || list[len(list)-1].Number != n {
		return nil, fmt.Errorf("read %s: %w: it has the directory of another object", name, ErrCorrupt)
	}
	return list, nil
}

// readUpTo extends raw, a prefix of the object, to at most size bytes. It makes a few
// attempts, because one failure would end a pass of hundreds of reads.
func (r Reader) readUpTo(ctx context.Context, name string, raw *bytes.Buffer, size int64) error {
	for have, attempt := raw.Len(), 1; ; attempt++ {
		err := r.tryReadUpTo(ctx, name, raw, size)
		if err == nil || attempt == readAttempts || errors.Is(err, object.ErrNotFound) {
			return err
		}
		raw.Truncate(have)
	}
}

func (r Reader) tryReadUpTo(ctx context.Context, name string, raw *bytes.Buffer, size int64) error {
	have := int64(raw.Len())
	body, err := r.Bucket.Get(ctx, name, have, size-have)
	if err != nil {
		return err
	}
	defer body.Close()
	raw.Grow(int(size-have) + bytes.MinRead)
	_, err = raw.ReadFrom(body)
	return err
}
