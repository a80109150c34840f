package segment

import (
	"path"
	"slices"

	"kaasd/internal/storage/vfs"
)

// deletedBelow returns the offset below which the files among names, a sorted listing of dir, are left over from a
// deletion. m is the log's checkpoint entry, or nil.
//
// That is the last segment at or below the log start offset that has its producer snapshot. DeleteRecords
// stores the offset before the snapshot, and until then the producers' state is in the old segments.
func deletedBelow(fsys vfs.FS, dir string, names []string, m *checkpointEntry) (offset int64) {
	start, _ := readStart(fsys, dir) // loading the log reports an invalid file
	if m != nil {
		start = max(start, m.start)
	}
	for _, name := range names {
		if base, ok := parseBase(name, logSuffix); ok && base <= start {
			if _, found := slices.BinarySearch(names, baseName(base)+snapshotSuffix); found {
				offset = base
			}
		}
	}
	return offset
}

// isSegmentBelow reports whether a file belongs to a segment that begins below offset.
func isSegmentBelow(name string, offset int64) bool {
	suffix := path.Ext(name)
	base, ok := parseBase(name, suffix)
	return ok && base < offset && slices.Contains(segmentSuffixes, suffix)
}

// finishDeletion removes what is left of deleted segments, and returns the other names. A power failure can
// bring back any of their files.
func (r *recovery) finishDeletion(names []string) []string {
	r.deletedBelow = deletedBelow(r.fs, r.dir, names, r.l.checkpointed)
	isLeftover := func(name string) bool { return isSegmentBelow(name, r.deletedBelow) }
	// A killed process may not have synced the start offset. If that fails, the next load tries again.
	if slices.ContainsFunc(names, isLeftover) && r.fs.SyncDir(r.dir) == nil {
		for _, name := range names {
			if isLeftover(name) {
				r.l.store.removeTempFile(path.Join(r.dir, name))
			}
		}
	}
	return slices.DeleteFunc(names, isLeftover)
}

// dropExpiredGap removes the segments before a gap whose records retention would delete anyway. Up to 0.13.0,
// retention did not store the log start offset, so nothing else tells its leftovers from a loss.
func (r *recovery) dropExpiredGap() {
	if r.l.store.clean || len(r.snaps) == 0 {
		return
	}
	synced := r.snaps[len(r.snaps)-1] // a gap above it can be a lost tail, which the WAL may fill
	for i := lastBaseUpTo(r.list, synced); i > 0; i-- {
		if r.wasCheckpointedPair(i) || r.list[i-1].scanEnd() >= r.bases[i] || !r.isExpiredBelow(i) {
			continue
		}
		for _, seg := range r.list[:i] {
			seg.retire()
			r.l.reportDeletion(seg.unlink(r.fs.Remove))
		}
		r.list, r.bases = r.list[i:], r.bases[i:]
		return
	}
}

// wasCheckpointedPair reports whether the checkpoint has no segment between segment i and the one before it.
// That saves reading the old segments of a log.
func (r *recovery) wasCheckpointedPair(i int) bool {
	m := r.l.checkpointed
	if m == nil {
		return false
	}
	at, found := slices.BinarySearch(m.bases, r.bases[i])
	return found && at > 0 && m.bases[at-1] == r.bases[i-1]
}

// isExpiredBelow reports whether retention would delete all records before segment i. Those that are
// missing count as no newer than the batch after them.
func (r *recovery) isExpiredBelow(i int) bool {
	cfg := r.l.cfg.Load()
	if cfg.RetentionBytes >= 0 && sizeOf(r.list[i:]) >= cfg.RetentionBytes {
		return true
	}
	cutoff := r.now.Add(-cfg.RetentionAge).UnixMilli()
	if cfg.RetentionAge < 0 || r.list[i].firstTimestamp() >= cutoff {
		return false
	}
	for _, seg := range r.list[:i] {
		for b, err := range seg.headers() {
			if err != nil || b.MaxTimestamp() < 0 || b.MaxTimestamp() >= cutoff {
				return false
			}
		}
	}
	return true
}
