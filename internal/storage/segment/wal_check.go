package segment

import (
	"errors"
	"fmt"
	"math"
	"path"
	"slices"

	"kaasd/internal/storage/segment/wal"
	"kaasd/internal/storage/vfs"
)

// ErrNotReplayed reports a directory whose logs lack records that only its write-ahead log has.
var ErrNotReplayed = errors.New("has records that are only in its write-ahead log")

// CheckReplayed fails with ErrNotReplayed if a reader of the logs alone would miss acknowledged records, even
// after WriteThrough.
func (s *Store) CheckReplayed() error {
	if slices.ContainsFunc(s.all(), (*Log).awaitsReplay) {
		return fmt.Errorf("data directory %s %w (repair the partitions that the broker's log names, and restart it)", s.o.Dir, ErrNotReplayed)
	}
	return nil
}

func (l *Log) awaitsReplay() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.copies != nil && (l.state == nil || !l.replayBuffered)
}

// CheckReplayed is Store.CheckReplayed for a directory that is not in use. It also fails if the WAL is damaged.
func CheckReplayed(fsys vfs.FS, dir string) error {
	const remedy = "start the broker once, and stop it with SIGTERM"
	names, p, err := inspectDir(fsys, dir)
	if err != nil || !p.hasWAL || slices.Contains(names, cleanFile) {
		return err
	}
	contents, err := wal.Read(fsys, walDir(dir), p.walEpoch)
	if err != nil {
		return fmt.Errorf("read the write-ahead log of %s: %w", dir, err)
	}
	defer contents.Close()
	if contents.Damage != "" && !p.lostWrites {
		return fmt.Errorf("the write-ahead log of %s is damaged, and records may be lost: %s (%s)", dir, contents.Damage, remedy)
	}
	for tp, c := range contents.Logs {
		if !holdsCopies(fsys, path.Join(dir, tp.String()), c) {
			return fmt.Errorf("data directory %s %w, such as those of %s (%s)", dir, ErrNotReplayed, tp, remedy)
		}
	}
	return nil
}

// holdsCopies reports whether a partition's directory has all batches of its copies, or a later topic.
func holdsCopies(fsys vfs.FS, dir string, c *wal.Copies) bool {
	id, _ := readMetadata(fsys, dir)
	if id != c.ID {
		return !id.IsZero()
	}
	names, _ := fsys.ReadDir(dir)
	first, last := c.List[0].Base, c.List[len(c.List)-1].Next
	following := int64(math.MaxInt64) // the base of the next segment
	for _, name := range slices.Backward(names) {
		base, ok := parseBase(name, logSuffix)
		if !ok {
			continue
		}
		end, err := readSegmentEnd(fsys, path.Join(dir, name), base, first)
		if err != nil || end < min(following, last) {
			return false
		}
		following = base
		if base <= first {
			break
		}
	}
	return following < math.MaxInt64
}
