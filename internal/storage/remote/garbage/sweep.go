package garbage

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

// unused is a removed topic or a dead WAL.
type unused struct {
	deleteKeys []kv.Op
	deleted    prometheus.Counter
}

func walPrefix(incarnation string) string { return wal.ObjectPrefix + incarnation + "/" }

// sweep deletes the topics and WALs that have been unused for Options.Delay. It finds
// them through their keys, so it normally sends no request to the bucket.
func (t *term) sweep(ctx context.Context) error {
	found, err := t.findUnused(ctx)
	if err != nil {
		return err
	}
	earlier, now := t.unusedSince, time.Now()
	t.unusedSince = map[string]time.Time{}
	for prefix, u := range found {
		since, seen := earlier[prefix]
		if !seen {
			since = now
		}
		if t.unusedSince[prefix] = since; seen && now.Sub(since) >= t.o.Delay() {
			err = errors.Join(err, t.deleteUnused(ctx, prefix, u))
		}
	}
	return err
}

// findUnused returns its results by object prefix.
func (t *term) findUnused(ctx context.Context) (map[string]unused, error) {
	wals, err := t.walsWithKeys(ctx)
	if err != nil {
		return nil, err
	}
	refs, err := t.readReferences(ctx, t.allRoots)
	if err != nil {
		return nil, err
	}
	found := map[string]unused{}
	refs.dropNeededWALs(wals)
	for incarnation := range wals {
		keys := []kv.Op{
			wal.DeleteCopies(incarnation, 0, math.MaxInt64), kv.Delete(wal.HeadPrefix + incarnation), kv.Delete(wal.FloorPrefix + incarnation),
		}
		found[walPrefix(incarnation)] = unused{keys, t.metrics.wal}
	}
	for id := range refs.roots {
		if !refs.exists(id.Topic) {
			prefix := archive.TopicPrefix(id.Topic)
			found[prefix] = unused{append(found[prefix].deleteKeys, kv.Delete(wal.LogKey(id))), t.metrics.topic}
		}
	}
	return found, nil
}

func (t *term) walsWithKeys(ctx context.Context) (map[string]bool, error) {
	heads, _, err := t.o.KV.List(ctx, wal.HeadPrefix)
	if err != nil {
		return nil, fmt.Errorf("list the WAL heads: %w", err)
	}
	incarnations := map[string]bool{}
	for _, e := range heads {
		incarnations[strings.TrimPrefix(e.Key, wal.HeadPrefix)] = true
	}
	return incarnations, nil
}

func (t *term) deleteUnused(ctx context.Context, prefix string, u unused) error {
	if err := t.deletePrefix(ctx, prefix, u.deleted); err != nil {
		return err
	}
	for ops := range slices.Chunk(u.deleteKeys, kv.MaxOps) {
		if _, err := t.txn(ctx, ops...); err != nil {
			return fmt.Errorf("delete the keys of %s: %w", prefix, err)
		}
	}
	return nil
}
