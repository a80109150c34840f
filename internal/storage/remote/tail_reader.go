package remote

import (
	"context"
	"io"
	"sync"

	"kaasd/internal/storage/remote/spool"
)

// Limits of reading ahead in a tail.
const (
	prefetchBatches = 4096
	prefetchBlocks  = 64
	prefetchBytes   = 4 << 20
)

// load starts downloading the block of the first batch, and a few after it. The results
// are those of spool.Spool.Load for the first.
func (s *session) load(list entries) (<-chan struct{}, error) {
	last := list[0].block
	done, err := s.spool.Load(&last.Block)
	if err != nil {
		return nil, err
	}
	blocks, bytes := 1, last.Extent.Size
	for _, e := range list[:min(len(list), prefetchBatches)] {
		if e.block == last {
			continue
		}
		last, blocks, bytes = e.block, blocks+1, bytes+e.block.Extent.Size
		if blocks > prefetchBlocks || bytes > min(prefetchBytes, s.store.o.spoolBytes()/8) {
			break
		}
		if !last.Cached() {
			_, _ = s.spool.Load(&last.Block) // the reader gets the error when it arrives there
		}
	}
	return done, nil
}

// tailReader reads the concatenation of batches, downloading blocks as needed. It is
// fastest for sequential reads.
type tailReader struct {
	ctx     context.Context
	session *session
	batches entries

	mu    sync.Mutex
	index int   // of the batch in which the last read began
	start int64 // position of that batch
}

var _ io.ReaderAt = (*tailReader)(nil)

func (r *tailReader) ReadAt(p []byte, position int64) (n int, err error) {
	for n < len(p) && err == nil {
		var copied int
		copied, err = r.readCached(p[n:], position+int64(n))
		n += copied
	}
	return n, err
}

// readCached reads up to the first block that is not cached. If that is the first, it
// waits for the download and reads nothing.
func (r *tailReader) readCached(p []byte, position int64) (int, error) {
	list, skip := r.seek(position)
	if len(list) == 0 {
		return 0, io.EOF
	}
	var records spool.Records
	defer records.Release()
	for _, e := range list {
		size := min(int64(e.size)-skip, int64(len(p)-records.Size()))
		if size == 0 || !records.Add(&e.block.Block, int64(e.position)+skip, size) {
			break
		}
		skip = 0
	}
	if records.Size() == 0 {
		done, err := r.session.load(list)
		if err != nil {
			return 0, err
		}
		return 0, await(r.ctx, done)
	}
	if err := records.Copy(p); err != nil {
		return 0, err
	}
	return records.Size(), nil
}

// seek returns the batches from the one that contains position, and the position in it.
func (r *tailReader) seek(position int64) (entries, int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for position < r.start {
		r.index--
		r.start -= int64(r.batches[r.index].size)
	}
	for r.index < len(r.batches) && position >= r.start+int64(r.batches[r.index].size) {
		r.start += int64(r.batches[r.index].size)
		r.index++
	}
	return r.batches[r.index:], position - r.start
}
