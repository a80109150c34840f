package garbage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

// lastScanKey keeps changes of the controller from postponing or repeating the scan.
const lastScanKey = "last-scan"

// scanIfDue lists the bucket and deletes the orphans. The first scan is one interval
// after a cluster is created or recovered.
func (t *term) scanIfDue(ctx context.Context) error {
	e, err := kv.Read(ctx, t.o.KV, lastScanKey)
	if err != nil {
		return err
	}
	if e.Exists() {
		last, err := wal.DecodeNumber(e.Value)
		if err != nil {
			return fmt.Errorf("read key %s: %w", lastScanKey, err)
		}
		if time.Since(time.UnixMilli(last)).Abs() < t.o.ScanInterval() {
			return nil
		}
		if err := errors.Join(t.scanWALs(ctx), t.scanLogs(ctx)); err != nil {
			return err
		}
	}
	_, err = t.txn(ctx, kv.Put(lastScanKey, wal.EncodeNumber(time.Now().UnixMilli())))
	return err
}

// scanWALs deletes the dead WALs that sweep cannot find because they have no keys.
func (t *term) scanWALs(ctx context.Context) error {
	withKeys, err := t.walsWithKeys(ctx)
	if err != nil {
		return err
	}
	wals := map[string]bool{}
	for info, err := range t.o.Bucket.List(ctx, wal.ObjectPrefix) {
		if err != nil {
			return fmt.Errorf("list the WALs: %w", err)
		}
		if incarnation, _, _ := strings.Cut(strings.TrimPrefix(info.Name, wal.ObjectPrefix), "/"); !withKeys[incarnation] {
			wals[incarnation] = true
		}
	}
	refs, err := t.readReferences(ctx, t.allRoots)
	if err != nil {
		return err
	}
	refs.dropNeededWALs(wals)
	for incarnation := range wals {
		err = errors.Join(err, t.deletePrefix(ctx, walPrefix(incarnation), t.metrics.orphan))
	}
	return err
}

// scanLogs handles as many logs at a time as one transaction can read.
func (t *term) scanLogs(ctx context.Context) error {
	var logs [][]archive.Name
	for names, err := range archive.List(ctx, t.o.Bucket) {
		if logs = append(logs, names); err == nil && len(logs) == kv.MaxOps {
			logs, err = nil, t.deleteOrphans(ctx, logs)
		}
		if err != nil {
			return err
		}
	}
	if len(logs) == 0 {
		return nil
	}
	return t.deleteOrphans(ctx, logs)
}

func (t *term) deleteOrphans(ctx context.Context, logs [][]archive.Name) error {
	gets := make([]kv.Op, len(logs))
	for i, names := range logs {
		gets[i] = kv.Get(wal.LogKey(names[0].Log))
	}
	refs, err := t.readReferences(ctx, func(ctx context.Context) ([]kv.Entry, error) { return t.txn(ctx, gets...) })
	if err != nil {
		return err
	}
	var all []string
	for _, names := range logs {
		orphans, err := t.orphans(ctx, refs, names)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		// The log is left to the next scan. Its owner may just have replaced the manifest.
		if err != nil && !errors.Is(err, object.ErrNotFound) {
			t.report(err)
		}
		for _, name := range orphans {
			all = append(all, name.String())
		}
	}
	return t.deleteObjects(ctx, t.metrics.orphan, slices.Values(all))
}

// orphans returns those objects of one log that it does not refer to and never will.
func (t *term) orphans(ctx context.Context, refs references, names []archive.Name) ([]archive.Name, error) {
	root, hasKey := refs.roots[names[0].Log]
	switch exists := refs.exists(names[0].Log.Topic); {
	case !exists && !hasKey:
		return names, nil
	case !exists: // left to sweep
		return nil, nil
	case !hasKey: // owners create it before any object, so it was deleted by mistake
		return nil, nil
	case root.Manifest == "":
		return slices.DeleteFunc(names, func(n archive.Name) bool { return refs.live[n.Incarnation()] }), nil
	}
	manifest, err := archive.ParseName(root.Manifest)
	if err != nil {
		return nil, err
	}
	// A live broker cannot publish for an epoch that has ended either.
	names = slices.DeleteFunc(names, func(n archive.Name) bool {
		return n == manifest || refs.live[n.Incarnation()] && n.Epoch() >= manifest.Epoch()
	})
	if len(names) == 0 {
		return nil, nil
	}
	_, segments, err := archive.Inspect(ctx, t.o.Bucket, manifest)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(n archive.Name) bool { return segments[n] }), nil
}
