package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// kind says where a backup is.
type kind string

const (
	full     kind = "full"     // a directory with files of its own
	linked   kind = "linked"   // a directory that shares files with the broker
	uploaded kind = "uploaded" // wherever another program has taken one of those
)

var kinds = []kind{full, linked, uploaded}

// file returns the path of the record of the last backup of this kind. Each kind has its own,
// so that commands need no lock.
func (k kind) file(dir string) string { return filepath.Join(dir, ".backup."+string(k)) }

// last returns the time of the last backup, or the zero time if there is no valid record.
func (k kind) last(fsys vfs.FS, dir string) time.Time {
	raw, err := vfs.ReadFile(fsys, k.file(dir), 100)
	if err != nil {
		return time.Time{}
	}
	at, _ := time.Parse(time.RFC3339, strings.TrimSpace(string(raw)))
	return at
}

// record notes a backup in the data directory dir, unless that knows a later one.
func (k kind) record(dir string, at time.Time) error {
	if known := k.last(vfs.OS(), dir); known.After(at) && known.Before(time.Now()) {
		return nil
	}
	// Root may be writing to the broker's directory, so it opens no name that exists.
	f, err := os.CreateTemp(dir, ".backup.*"+vfs.TempSuffix)
	if err != nil {
		return err
	}
	if owner := ownerOf(dir); owner != nil {
		_ = f.Chown(int(owner.Uid), int(owner.Gid)) // some file systems have no owners
	}
	_ = f.Chmod(0o640) // or modes
	_, err = fmt.Fprintln(f, at.UTC().Format(time.RFC3339Nano))
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), k.file(dir))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return syncPath(dir)
}

// ownerOf returns the owner of a data directory's files if root runs the command, or else nil.
func ownerOf(dir string) *syscall.Stat_t {
	info, err := os.Stat(filepath.Join(dir, segment.PropertiesFile))
	if err != nil || os.Geteuid() != 0 {
		return nil
	}
	return info.Sys().(*syscall.Stat_t)
}

// writeRecords gives a backup its own time and the other records of its source. A restored
// broker thus reports how old its backups are, instead of that it has none.
func (d *destination) writeRecords(dataDir string, own kind, asOf time.Time) error {
	for _, k := range kinds {
		at := k.last(vfs.OS(), dataDir)
		if k == own {
			at = asOf
		}
		if at.IsZero() || at.After(asOf) {
			continue
		}
		if err := k.record(d.dir, at); err != nil {
			return err
		}
	}
	return nil
}

// MarkUploaded records in dataDir that the backup in dir has left the machine. It returns the
// time of that backup.
func MarkUploaded(dataDir, dir string) (time.Time, error) {
	source, err := segment.ClusterIDOf(vfs.OS(), dataDir)
	if err != nil {
		return time.Time{}, &SourceError{err}
	}
	if sameFile(dir, dataDir) {
		return time.Time{}, fmt.Errorf("%s is the data directory (name the backup that was uploaded)", dir)
	}
	copied, err := segment.ClusterIDOf(vfs.OS(), dir)
	if err != nil {
		return time.Time{}, err
	}
	if copied != source {
		return time.Time{}, fmt.Errorf("%s is a backup of cluster.id %s, but %s has %s", dir, copied, dataDir, source)
	}
	asOf := full.last(vfs.OS(), dir)
	if at := linked.last(vfs.OS(), dir); at.After(asOf) {
		asOf = at
	}
	if asOf.IsZero() {
		return asOf, fmt.Errorf("%s does not say when it was made (make it with kaasd storage backup of this release)", dir)
	}
	return asOf, uploaded.record(dataDir, asOf)
}
