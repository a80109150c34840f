package segment

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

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

// lockDir locks the data directory against other processes.
func lockDir(fsys vfs.FS, dir string) (io.Closer, error) {
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if err != nil {
		return nil, lockError(dir, err)
	}
	return lock, nil
}

// lockError describes a failure to lock dir.
func lockError(dir string, err error) error {
	var locked *vfs.LockedError
	if errors.As(err, &locked) {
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

// properties is the content of meta.properties.
type properties struct {
	clusterID string
	nodeID    int32
	epoch     int32 // leader epoch of the last startup, or -1
	created   int64 // creation time of the directory, Unix ms; 0 if absent

	// validatedEpoch is the first leader epoch whose batches had MaxTimestamp
	// validated, or -1 if the key is absent. Earlier releases ignore the key and
	// drop it at startup, so it stays correct across a downgrade.
	validatedEpoch int32
}

func (p properties) encode() []byte {
	return fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\nleader.epoch=%d\ncreated.ms=%d\nvalidated.epoch=%d\n",
		p.clusterID, p.nodeID, p.epoch, p.created, p.validatedEpoch)
}

// write replaces meta.properties. If the disk has no space for a temporary file,
// it overwrites the file in place, so that the broker can start and free space.
func (p properties) write(fsys vfs.FS, dir string) error {
	name, data := path.Join(dir, propertiesFile), p.encode()
	err := vfs.WriteFile(fsys, name, data)
	if errors.Is(err, vfs.ErrFull) && len(data) <= vfs.SectorSize && vfs.Exists(fsys, name) {
		return overwriteLines(fsys, name, data)
	}
	return err
}

// overwriteLines replaces a text file with at most one sector of data. A sector
// is written atomically, but not together with the file size. The shorter of the
// old and new contents is therefore padded with newlines first.
func overwriteLines(fsys vfs.FS, name string, data []byte) error {
	old, err := vfs.ReadFile(fsys, name, vfs.SectorSize)
	if err != nil {
		return err
	}
	f, err := fsys.OpenWrite(name)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, content := range [][]byte{old, data} {
		padded := bytes.Repeat([]byte{'\n'}, max(len(old), len(data)))
		copy(padded, content)
		if _, err := f.WriteAt(padded, 0); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// bumpEpoch increments the leader epoch and raises it to at least the directory's age in
// minutes. A directory restored from a backup thus stays ahead of the epochs that
// clients have seen since.
func (p *properties) bumpEpoch(now time.Time) error {
	if p.epoch == math.MaxInt32 {
		return fmt.Errorf("%s: leader epoch %d cannot be incremented", propertiesFile, p.epoch)
	}
	if p.created == 0 {
		p.created = now.UnixMilli()
	}
	age := now.Sub(time.UnixMilli(p.created)) / time.Minute // a Duration saturates at 292 years, so this fits an int32
	p.epoch = max(p.epoch+1, int32(age))
	return nil
}

func decodeProperties(raw []byte) (properties, error) {
	p, seen := properties{epoch: -1, validatedEpoch: -1}, map[string]bool{}
	for line := range strings.Lines(string(raw)) {
		line = strings.TrimSpace(line)
		key, value, _ := strings.Cut(line, "=")
		if line == "" || line[0] == '#' {
			continue
		}
		seen[key] = true
		switch key {
		case "version":
			if value != "1" {
				return p, fmt.Errorf("%s: unsupported version %q (expected 1)", propertiesFile, value)
			}
		case "cluster.id":
			p.clusterID = value
		case "node.id", "leader.epoch", "validated.epoch":
			n, err := strconv.ParseInt(value, 10, 32)
			if err != nil || n < 0 {
				return p, fmt.Errorf("%s: %s is %q, expected a non-negative integer", propertiesFile, key, value)
			}
			switch key {
			case "node.id":
				p.nodeID = int32(n)
			case "validated.epoch":
				p.validatedEpoch = int32(n)
			default:
				p.epoch = int32(n)
			}
		case "created.ms":
			n, err := strconv.ParseInt(value, 10, 64)
			if err != nil || n < 0 {
				return p, fmt.Errorf("%s: %s is %q, expected a non-negative integer", propertiesFile, key, value)
			}
			p.created = n
		}
	}
	if p.clusterID == "" || !seen["node.id"] || !seen["version"] {
		return p, fmt.Errorf("%s: version, cluster.id and node.id are required", propertiesFile)
	}
	return p, nil
}

// newClusterID returns a random UUID in Kafka's base64 form. It never starts with a
// dash, which command lines would parse as a flag.
func newClusterID() string {
	for {
		id := uuid.New()
		if text := base64.RawURLEncoding.EncodeToString(id[:]); text[0] != '-' {
			return text
		}
	}
}

func encodeMetadata(id kafka.TopicID) []byte {
	return fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", id)
}

// readMetadata returns the topic ID of a partition directory, or zero if the file is
// missing or a power failure left it blank.
func readMetadata(fsys vfs.FS, dir string) (kafka.TopicID, error) {
	raw, err := vfs.ReadFile(fsys, path.Join(dir, metadataFile), maxSmallFileBytes)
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

// readStart returns the log start offset stored by DeleteRecords, or 0.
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
		return 0, fmt.Errorf("%s is corrupt", path.Join(dir, startFile))
	}
	start, err := strconv.ParseInt(fields[4], 10, 64)
	if err != nil || start < 0 {
		return 0, fmt.Errorf("%s: %q is not an offset", path.Join(dir, startFile), fields[4])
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
	fsys := l.store.o.FS
	if err := fsys.MkdirAll(l.dir()); err != nil {
		return fmt.Errorf("create partition directory: %w", err)
	}
	if err := vfs.WriteUnsynced(fsys, path.Join(l.dir(), metadataFile), encodeMetadata(l.id)); err != nil {
		return fmt.Errorf("write topic ID: %w", err)
	}
	st.dirExists, st.parentDirty, st.dirDirty = true, true, true
	return nil
}
