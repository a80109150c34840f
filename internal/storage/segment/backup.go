package segment

import (
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

// Files at the top of the data directory that other packages write.
const (
	PropertiesFile = propertiesFile
	SaltKeyFile    = "salt.key"
)

// IncompleteBackup is the meta.properties of a backup until it is complete. Every release
// rejects its version.
const IncompleteBackup = "version=" + incompleteVersion + "\n"

const incompleteVersion = "incomplete-backup"

// ErrIncompleteBackup reports a directory that has IncompleteBackup.
var ErrIncompleteBackup = errors.New("it is an incomplete backup: kaasd storage backup was interrupted or is still running")

// IsPartitionDir reports whether an entry of the data directory holds a log.
func IsPartitionDir(name string) bool {
	_, ok := parsePartitionDir(name)
	return ok
}

// BelongsInBackup reports whether a restore needs a file, given its path in the data directory.
func BelongsInBackup(name string) bool {
	dir, file, nested := strings.Cut(name, "/")
	if !nested {
		return slices.Contains([]string{propertiesFile, checkpointFile, cleanFile, SaltKeyFile}, name)
	}
	temporary := strings.HasSuffix(file, vfs.TempSuffix) || strings.HasSuffix(file, cleanedSuffix)
	return IsPartitionDir(dir) && !strings.Contains(file, "/") && !temporary
}

// InUse reports whether a broker has locked dir. It fails unless dir is the data directory
// of a single node.
func InUse(fsys vfs.FS, dir string) (bool, error) {
	_, _, err := inspectDir(fsys, dir)
	if _, locked := errors.AsType[*vfs.LockedError](err); locked {
		return true, nil
	}
	return false, err
}

// BackupProperties returns the meta.properties of a backup, given that of its source. A
// restore loses all later writes; see Store.MayHaveLostWrites.
func BackupProperties(source []byte) []byte {
	var out []byte
	for line := range strings.Lines(string(source)) {
		line = strings.TrimSpace(line)
		if key, _, _ := strings.Cut(line, "="); line != "" && key != "lost.writes" && key != "failed.flush" {
			out = fmt.Appendln(out, line)
		}
	}
	return fmt.Appendln(out, "lost.writes=true")
}

// CopyReport is the result of VerifyCopy.
type CopyReport struct {
	Checked  Checked
	Problems []Finding
	// Absent names the partitions that the checkpoint lists without a directory. Either their
	// topic had just been deleted, or the source has lost them.
	Absent []string
}

// VerifyCopy is Verify for an incomplete backup. Its files may be those of a crash, which can
// separate a segment from its indexes. VerifyCopy removes such indexes, and the broker rebuilds them.
func VerifyCopy(fsys vfs.FS, dir string) (r CopyReport, err error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return r, err
	}
	var stale []string
	r.Checked, err = verifyLogs(fsys, dir, names, func(f Finding) {
		tp, isDir := parsePartitionDir(f.File)
		_, exists := slices.BinarySearch(names, f.File)
		switch {
		case isDir && !exists && !tp.IsInternal() && !slices.Contains(names, cleanFile):
			r.Absent = append(r.Absent, f.File)
		case path.Ext(f.File) == indexSuffix:
			stale = append(stale, f.File, strings.TrimSuffix(f.File, indexSuffix)+timeSuffix)
		case path.Ext(f.File) == abortSuffix:
			stale = append(stale, f.File)
		default:
			r.Problems = append(r.Problems, f)
		}
	})
	for _, name := range stale {
		if removeErr := fsys.Remove(path.Join(dir, name)); err == nil && !isNotExist(removeErr) {
			err = removeErr
		}
	}
	return r, err
}

// RecoverCopy turns a verified, incomplete backup into the files of a clean shutdown. It
// recovers one log at a time, and leaves meta.properties alone. source is the original's.
func RecoverCopy(fsys vfs.FS, dir string, source []byte) error {
	p, err := decodeProperties(source)
	if err != nil {
		return err
	}
	o := DefaultOptions()
	o.FS, o.Dir, o.ProducerBytes, o.IndexCacheBytes = fsys, dir, math.MaxInt64, 1<<20
	s := newStore(o, zap.NewNop())
	checkpointed, err := s.readCheckpoint()
	if err != nil || s.clean {
		return err
	}
	s.props.Store(&p)
	s.epoch, s.validatedEpoch, s.metrics = p.epoch, p.validatedEpoch, newMetrics(nil)
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	unseen := map[kafka.TopicPartition]*checkpointEntry{}
	for _, m := range checkpointed {
		unseen[m.tp] = m
	}
	var entries []*checkpointEntry
	for _, name := range names {
		tp, ok := parsePartitionDir(name)
		if !ok {
			continue
		}
		m, err := s.recoverCopiedLog(tp, unseen[tp])
		if err != nil {
			return fmt.Errorf("recover %s: %w", path.Join(dir, name), err)
		}
		delete(unseen, tp)
		if m != nil {
			entries = append(entries, m)
		}
	}
	for _, m := range unseen { // if the topic exists, its offsets must not be used again
		entries = append(entries, &checkpointEntry{
			id: m.id, tp: m.tp, start: m.end, recoveryPoint: m.end, end: m.end, epoch: m.epoch, oldest: -1, firstUnstable: producer.Stable,
		})
	}
	if err := vfs.WriteFile(fsys, path.Join(dir, checkpointFile), encodeCheckpoint(entries)); err != nil {
		return err
	}
	return vfs.WriteFile(fsys, path.Join(dir, cleanFile), nil)
}

// recoverCopiedLog recovers and shuts down a log, and returns its new checkpoint entry. m is
// the old one. Either is nil for a log without segments.
func (s *Store) recoverCopiedLog(tp kafka.TopicPartition, m *checkpointEntry) (*checkpointEntry, error) {
	l := s.newLog(tp, kafka.TopicID{})
	if m != nil {
		l.id, l.checkpointed = m.id, m
	}
	defer l.closeStopped()
	l.recoverAtStart()
	if f := l.loadFailed.Load(); f != nil {
		return nil, f.err
	}
	if err := l.shutdown(); err != nil {
		return nil, err
	}
	if m = l.currentEntry(); m != nil {
		return m, s.saveEpochs([]*Log{l})[l]
	}
	// After a clean shutdown the broker would not find this directory, and its topic ID
	// would block a later topic of the same name.
	if err := s.o.FS.Remove(path.Join(l.dir(), metadataFile)); err != nil && !isNotExist(err) {
		return nil, err
	}
	return nil, nil
}
