package remote

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/wal"
)

// replayLinger lets the logs of one failover share a pass over the WAL.
const replayLinger = 20 * time.Millisecond

// replayer reads the WAL directories of earlier owners, once for all logs that wait.
type replayer struct {
	session *session
	passes  batcher[*replay]

	mu     sync.Mutex
	blocks map[blockID]*block // of recent passes, so that their logs share downloads
}

type blockID struct {
	incarnation      string
	object, position int64
}

// replay asks for the batches that one source holds for a log.
type replay struct {
	log    *Log
	source wal.Source
	err    error
	copies []record.Batch // of the source, beyond the log's end after its WAL

	// unread is the damage of a directory that may list batches after the log's end. A
	// later batch that leaves no gap shows that it does not.
	unread error
}

func newReplayer(s *session) *replayer {
	r := &replayer{session: s}
	r.passes = batcher[*replay]{session: s, linger: replayLinger, process: r.replayAll}
	return r
}

// replay adds the batches in the WAL of the log's next source, sets request.copies, and
// updates request.unread.
func (r *replayer) replay(request *replay) error {
	request.copies = nil
	if err := r.passes.do(context.Background(), request); err != nil {
		return err
	}
	return request.err
}

func (r *replayer) replayAll(requests []*replay) error {
	byWAL := map[string]map[wal.LogID]*replay{}
	for _, request := range requests {
		incarnation := request.source.Incarnation
		if byWAL[incarnation] == nil {
			byWAL[incarnation] = map[wal.LogID]*replay{}
		}
		byWAL[incarnation][request.log.id] = request
	}
	for incarnation, byLog := range byWAL {
		err := r.replayWAL(incarnation, byLog)
		for _, request := range byLog {
			request.err = cmp.Or(request.err, err)
		}
	}
	return nil
}

func (r *replayer) replayWAL(incarnation string, requests map[wal.LogID]*replay) error {
	floor, head, err := r.bounds(incarnation)
	if err != nil {
		return err
	}
	reader := wal.Reader{Bucket: r.session.store.o.Bucket, Incarnation: incarnation}
	for directory, err := range reader.Directories(r.session.ctx, floor, head) {
		if wal.IsDamage(err) {
			for _, request := range requests {
				request.unread = cmp.Or(request.unread, err)
			}
		} else if err != nil {
			return err
		}
		for _, described := range directory.Blocks {
			for _, run := range described.Runs {
				if request := requests[run.Log]; request != nil && request.err == nil {
					request.err = request.inherit(r.block(incarnation, directory.Number, described.Extent), run)
				}
			}
		}
	}
	return r.readCopies(incarnation, requests)
}

// readCopies gives each request the fast commits of its log that the WAL lacks.
func (r *replayer) readCopies(incarnation string, requests map[wal.LogID]*replay) error {
	s := r.session
	var entries []kv.Entry
	err := s.retry(s.ctx, opCommit, func() (err error) {
		entries, _, err = s.store.o.KV.List(s.ctx, wal.CopiesPrefix(incarnation))
		return err
	})
	if err != nil {
		return err
	}
	for _, e := range entries {
		list, err := wal.DecodeCopies(e.Value)
		if err != nil {
			return fmt.Errorf("key %s: %w", e.Key, err)
		}
		for _, c := range list {
			request := requests[c.Log]
			if request != nil && c.Batch.NextOffset() > request.log.Offsets().End {
				request.copies = append(request.copies, slices.Clone(c.Batch))
			}
		}
	}
	// A key is named after its newest object, so the order of the keys need not be that of a log.
	for _, request := range requests {
		slices.SortFunc(request.copies, func(a, b record.Batch) int { return cmp.Compare(a.BaseOffset(), b.BaseOffset()) })
	}
	return nil
}

// bounds returns the first and last object to replay.
func (r *replayer) bounds(incarnation string) (floor, head int64, err error) {
	gets := []kv.Op{kv.Get(wal.FloorPrefix + incarnation), kv.Get(wal.HeadPrefix + incarnation)}
	result, err := r.session.txn(r.session.ctx, kv.Txn{Then: gets})
	if err != nil {
		return 0, 0, err
	}
	for i, n := range []*int64{&floor, &head} {
		if *n, err = wal.DecodeNumber(result.Entries[i].Value); err != nil {
			return 0, 0, fmt.Errorf("key %s: %w", gets[i].Key, err)
		}
	}
	return floor, head, nil
}

func (r *replayer) block(incarnation string, object int64, e wal.Extent) *block {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := blockID{incarnation, object, e.Position}
	b := r.blocks[id]
	if b == nil {
		if r.blocks == nil {
			r.blocks = map[blockID]*block{}
		}
		b = newBlock(incarnation, object, e)
		b.added, r.blocks[id] = time.Now(), b
	}
	return b
}

// evictBlocks stops sharing the blocks seen so far with later passes.
func (r *replayer) evictBlocks() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blocks = nil
}
