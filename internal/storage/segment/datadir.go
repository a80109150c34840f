package segment

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// Files at the top of the data directory.
const (
	lockFile       = "LOCK"
	propertiesFile = "meta.properties"
	cleanFile      = "clean"
)

// Files in a partition directory that belong to no segment.
const (
	metadataFile      = "partition.metadata"
	startFile         = "log-start-offset-checkpoint"
	maxSmallFileBytes = 1 << 20 // size limit for reading these files
)

// logFileName matches the names of all files that the broker puts into a partition's directory.
var logFileName = regexp.MustCompile(`^(` +
	`partition\.metadata|(log-start-offset|leader-epoch|cleaner)-checkpoint|producer-times|` +
	`\d{20}(\.(log|log\.cleaned|index|timeindex|txnindex|snapshot)|-\d{20}\.swap|(\.\d+)+\.cut)` +
	`)(\.tmp)?$`)

func isSegmentFile(name string) bool {
	_, ok := parseBase(name, logSuffix)
	return ok
}

// FirstSegments yields the partitions in a data directory that have a segment, each with the path of its first one.
func FirstSegments(fsys vfs.FS, dir string) iter.Seq2[kafka.TopicPartition, string] {
	return func(yield func(kafka.TopicPartition, string) bool) {
		names, _ := fsys.ReadDir(dir) // what cannot be read yields nothing
		for _, name := range names {
			tp, ok := parsePartitionDir(name)
			if !ok {
				continue
			}
			files, _ := fsys.ReadDir(path.Join(dir, name))
			if i := slices.IndexFunc(files, isSegmentFile); i >= 0 && !yield(tp, path.Join(dir, name, files[i])) {
				return
			}
		}
	}
}

// lockDir locks the data directory against other processes.
func lockDir(fsys vfs.FS, dir string) (vfs.Lock, error) {
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if err != nil {
		return nil, lockError(dir, err)
	}
	return lock, nil
}

// lockError describes a failure to lock dir.
func lockError(dir string, err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return &inUseError{dir, locked}
	}
	return fmt.Errorf("lock data directory %s: %w", dir, err)
}

// inUseError reports that another process has locked the data directory.
type inUseError struct {
	dir  string
	lock *vfs.LockedError
}

func (e *inUseError) Error() string {
	if e.lock.PID == 0 {
		return fmt.Sprintf("data directory %s is in use", e.dir)
	}
	return fmt.Sprintf("data directory %s is in use by process %d", e.dir, e.lock.PID)
}

func (e *inUseError) Unwrap() error { return e.lock }

func encodeMetadata(id kafka.TopicID) []byte {
	return fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", id)
}

// readMetadata returns the topic ID of a partition directory, or zero if the file is
// missing or a power failure left it blank or unreadable.
func readMetadata(fsys vfs.FS, dir string) (kafka.TopicID, error) {
	raw, err := vfs.SalvageFile(fsys, path.Join(dir, metadataFile), maxSmallFileBytes)
	if isNotExist(err) {
		return kafka.TopicID{}, nil
	}
	if err != nil {
		return kafka.TopicID{}, err
	}
	if len(bytes.Trim(raw, "\x00")) == 0 {
		return kafka.TopicID{}, nil
	}
	for line := range strings.Lines(string(raw)) {
		if text, ok := strings.CutPrefix(strings.TrimSpace(line), "topic_id: "); ok {
			return kafka.ParseTopicID(text)
		}
	}
	return kafka.TopicID{}, fmt.Errorf("%s has no topic_id", path.Join(dir, metadataFile))
}

// encodeStart returns Kafka's log-start-offset-checkpoint format.
func encodeStart(tp kafka.TopicPartition, start int64) []byte {
	return fmt.Appendf(nil, "0\n1\n%s %d %d\n", tp.Topic, tp.Partition, start)
}

var errCorruptStart = errors.New("is corrupt")

// readStart returns the log start offset stored by DeleteRecords or retention, or 0.
func readStart(fsys vfs.FS, dir string) (int64, error) {
	raw, err := vfs.ReadFile(fsys, path.Join(dir, startFile), maxSmallFileBytes)
	if isNotExist(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(raw))
	if len(fields) != 5 || fields[0] != "0" || fields[1] != "1" {
		return 0, fmt.Errorf("%s %w", path.Join(dir, startFile), errCorruptStart)
	}
	start, err := strconv.ParseInt(fields[4], 10, 64)
	if err != nil || start < 0 {
		return 0, fmt.Errorf("%s %w: %q is not an offset", path.Join(dir, startFile), errCorruptStart, fields[4])
	}
	return start, nil
}

// dir returns the partition directory.
func (l *Log) dir() string { return path.Join(l.store.o.Dir, l.tp.String()) }

// ensureDir creates the partition directory and its topic ID file. A power failure may
// have left the directory without the file. The caller holds mu.
func (l *Log) ensureDir(st *state) error {
	if st.dirExists {
		return nil
	}
	// A power failure could otherwise bring back the directory of a deleted topic of this name. The replay
	// would then drop the copies of this one.
	if err := l.store.syncDeletions(); err != nil {
		return fmt.Errorf("sync the data directory: %w", err)
	}
	fsys := l.store.o.FS
	if err := fsys.MkdirAll(l.dir()); err != nil {
		return fmt.Errorf("create partition directory: %w", err)
	}
	// A replay gives a directory without an ID only the copies that begin at offset 0; see claimCopies.
	write, hasBatches := vfs.WriteUnsynced, l.end.Load() > 0
	if hasBatches {
		write = vfs.WriteFile
	}
	err := write(fsys, path.Join(l.dir(), metadataFile), encodeMetadata(l.id))
	if err == nil && hasBatches {
		err = fsys.SyncDir(l.dir())
	}
	if err != nil {
		return fmt.Errorf("write topic ID: %w", err)
	}
	st.dirExists, st.parentDirty, st.dirDirty = true, true, true
	return nil
}
