package segment

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

// Finding is a problem found by Verify.
type Finding struct {
	File     string // relative to the data directory
	Position int64  // byte position; 0 if the whole file is affected
	Offset   int64  // first affected offset; -1 if unknown
	Problem  string
}

// String formats the finding as one line.
func (f Finding) String() string {
	return fmt.Sprintf("%s: byte %d, offset %d: %s", f.File, f.Position, f.Offset, f.Problem)
}

// Checked counts what Verify has read, without the internal logs.
type Checked struct {
	Topics     int
	Partitions int   // those that were ever written to
	Records    int64 // in valid batches, without transaction markers
	Bytes      int64
}

// Verify reads every log in a data directory and reports the problems, including a torn
// last write that recovery would truncate, and whatever the checkpoint lists but the
// directory lacks. It changes nothing.
//
// It returns an error if a file cannot be read, if the directory is Kafka's
// (ErrKafkaDir), if a broker is using it (*vfs.LockedError), or if one must first replay its WAL (ErrNotReplayed).
func Verify(fsys vfs.FS, dir string, report func(Finding)) (Checked, error) {
	names, _, err := inspectDir(fsys, dir)
	if err != nil {
		return Checked{}, err
	}
	if err := CheckReplayed(fsys, dir); err != nil {
		return Checked{}, err
	}
	return verifyLogs(fsys, dir, names, report)
}

// verifyLogs verifies the logs among names, the entries of dir.
func verifyLogs(fsys vfs.FS, dir string, names []string, report func(Finding)) (Checked, error) {
	v := verifier{fs: fsys, root: dir, report: report, clean: slices.Contains(names, cleanFile)}
	entries, err := v.readCheckpoint()
	if err != nil {
		return Checked{}, err
	}
	unseen, topics := map[kafka.TopicPartition]*checkpointEntry{}, map[string]bool{}
	for _, m := range entries {
		unseen[m.tp] = m
	}
	foreign := ForeignEntries(fsys, dir)
	for _, name := range names {
		var ok bool
		if v.tp, ok = parsePartitionDir(name); !ok || slices.Contains(foreign, name) {
			continue
		}
		if err := v.partition(name, unseen[v.tp]); err != nil {
			return Checked{}, fmt.Errorf("verify %s: %w", path.Join(dir, name), err)
		}
		delete(unseen, v.tp)
		if !v.tp.IsInternal() {
			topics[v.tp.Topic] = true
			v.checked.Partitions++
		}
	}
	for _, m := range entries {
		if unseen[m.tp] != nil {
			v.missingDir(m)
		}
	}
	v.checked.Topics = len(topics)
	return v.checked, nil
}

// inspectDir returns the entries and properties of a data directory that is not in use.
func inspectDir(fsys vfs.FS, dir string) (names []string, p properties, err error) {
	names, err = fsys.ReadDir(dir)
	if err != nil {
		return nil, p, fmt.Errorf("list data directory %s: %w", dir, err)
	}
	if err := RejectKafkaDir(fsys, dir); err != nil {
		return nil, p, err
	}
	raw, err := readPropertiesFile(fsys, dir)
	switch {
	case err != nil:
		return nil, p, err
	case raw == nil && slices.Contains(names, storage.ClusterCacheDir):
		return nil, p, fmt.Errorf("%s is the cache of a broker in cluster mode, not a single node's data directory (the records are in the bucket)", dir)
	case raw == nil:
		return nil, p, fmt.Errorf("%s is not a data directory: it has no %s", dir, propertiesFile)
	}
	if p, err = decodeProperties(raw); err != nil {
		return nil, p, fmt.Errorf("data directory %s: %w", dir, err)
	}
	if err := fsys.Locked(path.Join(dir, lockFile)); err != nil {
		return nil, p, lockError(dir, err)
	}
	return names, p, nil
}

type verifier struct {
	fs      vfs.FS
	root    string
	report  func(Finding)
	clean   bool // the checkpoint is that of a clean shutdown, so it is exact
	checked Checked

	tp      kafka.TopicPartition
	end     int64 // offset after the partition's last valid batch; initially -1
	damaged bool  // the last segment has an invalid batch
	timed   bool  // the last segment has a batch with a timestamp
}

func (v *verifier) readCheckpoint() ([]*checkpointEntry, error) {
	const effect = ", so missing partitions cannot be detected"
	raw, err := vfs.ReadFile(v.fs, path.Join(v.root, checkpointFile), checkpointLimit)
	if isNotExist(err) {
		if v.clean { // otherwise the broker may not have written one yet
			v.report(Finding{checkpointFile, 0, -1, "file is missing" + effect})
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries, err := decodeCheckpoint(raw)
	if err != nil {
		v.report(Finding{checkpointFile, 0, -1, err.Error() + effect})
	}
	return entries, nil
}

func (v *verifier) missingDir(m *checkpointEntry) {
	if m.recoveryPoint <= m.start {
		return
	}
	problem := fmt.Sprintf("directory is missing; it had %d bytes with offsets %d to %d", m.bytes, m.start, m.end-1)
	if !v.clean && !m.tp.IsInternal() {
		problem += " (harmless only if the topic was deleted just before the broker was interrupted)"
	}
	v.report(Finding{m.tp.String(), 0, m.start, problem})
}

// compare reports what a partition directory has lost since its checkpoint entry m.
func (v *verifier) compare(name string, id kafka.TopicID, m *checkpointEntry) {
	if !id.IsZero() && id != m.id {
		if v.clean { // otherwise the topic was created again
			v.report(Finding{path.Join(name, metadataFile), 0, -1, fmt.Sprintf("topic ID is %s, expected %s", id, m.id)})
		}
		return
	}
	if v.clean || m.tp.IsInternal() || v.end < 0 {
		missing := m.missingSegments(v.fs, path.Join(v.root, name))
		for _, base := range missing {
			v.report(Finding{path.Join(name, baseName(base)+logSuffix), 0, base, "segment is missing"})
		}
		if len(missing) > 0 {
			return
		}
	}
	if v.end >= 0 && v.end < m.recoveryPoint && !v.damaged {
		v.report(Finding{name, 0, v.end, fmt.Sprintf("ends at offset %d, but everything below %d was synced", v.end, m.recoveryPoint)})
	}
}

// partition verifies one directory. m is its checkpoint entry, or nil.
func (v *verifier) partition(name string, m *checkpointEntry) error {
	dir := path.Join(v.root, name)
	names, err := v.fs.ReadDir(dir)
	if err != nil {
		return err
	}
	v.end = -1
	swap, swapping := findSwap(v.fs, dir, names)
	deleted := deletedBelow(v.fs, dir, names, m)
	if swapping {
		deleted = min(deleted, swap.base)
	}
	for _, file := range names {
		if swapping && file == swap.swapName() {
			if err := v.segment(name, file, swap.base); err != nil {
				return err
			}
		}
		replaced := swapping && swap.obsoletes(file)
		if replaced || isSegmentBelow(file, deleted) {
			continue
		}
		if base, ok := parseBase(file, logSuffix); ok {
			if err := v.segment(name, file, base); err != nil {
				return err
			}
		}
		if offset, ok := parseBase(file, snapshotSuffix); ok {
			raw, err := vfs.ReadFile(v.fs, path.Join(dir, file), maxSnapshotBytes)
			if err != nil {
				return err
			}
			if err := producer.VerifySnapshot(raw); err != nil {
				v.report(Finding{path.Join(name, file), 0, offset, err.Error()})
			}
		}
	}
	id, err := readMetadata(v.fs, dir)
	if v.end > 0 && (err != nil || id.IsZero()) {
		v.report(Finding{path.Join(name, metadataFile), 0, -1, "topic ID is missing or corrupt"})
	}
	if _, err := readStart(v.fs, dir); err != nil {
		v.report(Finding{path.Join(name, startFile), 0, -1, err.Error()})
	}
	if m != nil {
		v.compare(name, id, m)
	}
	return nil
}

// segment applies recovery's checks to one segment.
func (v *verifier) segment(dir, name string, base int64) error {
	file, err := v.fs.Open(path.Join(v.root, dir, name))
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	where := path.Join(dir, name)
	if v.end >= 0 && base != v.end {
		v.report(Finding{where, 0, v.end, fmt.Sprintf("starts at offset %d, but the previous segment ends at %d", base, v.end)})
	}
	v.end = base
	v.timed = false
	w := newScanner(file, size)
	defer w.close()
	pos, err := v.scan(w, base)
	v.damaged = err != nil
	if err == nil {
		return v.indexes(where, base, size, file)
	}
	v.report(Finding{where, pos, v.end, err.Error()})
	return nil
}

// scan returns the position and cause of the first invalid batch.
func (v *verifier) scan(w *scanner, base int64) (pos int64, err error) {
	for {
		b, err := w.header(pos)
		if err == io.EOF {
			return pos, nil
		}
		if err != nil {
			return pos, err
		}
		if b, err = w.batch(b, pos); err != nil {
			return pos, err
		}
		if err := checkOffsets(b, base, v.end, v.tp); err != nil {
			return pos, err
		}
		v.end = b.NextOffset()
		v.timed = v.timed || b.MaxTimestamp() >= 0
		pos += b.Size()
		v.count(b)
	}
}

func (v *verifier) count(b record.Batch) {
	if v.tp.IsInternal() {
		return
	}
	v.checked.Bytes += b.Size()
	if !b.Control() {
		v.checked.Records += int64(b.Count())
	}
}

// indexes validates the index files if they exist.
func (v *verifier) indexes(where string, base, size int64, file vfs.File) error {
	stem := strings.TrimSuffix(where, logSuffix)
	seg := &segment{base: base, path: path.Join(v.root, stem)}
	seg.size.Store(size)
	seg.next.Store(v.end)
	_, err := loadIndex(v.fs, seg, file)
	rightlyEmpty := errors.Is(err, errNoTimes) && !v.timed
	if err != nil && !isNotExist(err) && !rightlyEmpty {
		v.report(Finding{stem + indexSuffix, 0, base, err.Error() + "; it will be rebuilt"})
	}
	if _, err := readAborts(v.fs, seg); err != nil && !isNotExist(err) {
		v.report(Finding{stem + abortSuffix, 0, base, err.Error() + "; it will be rebuilt"})
	}
	return nil
}
