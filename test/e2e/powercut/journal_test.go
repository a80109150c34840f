//go:build e2e && linux

package powercut

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"kaasd/internal/storage/vfs"
	"kaasd/test/harness"
)

// journaled is a set of files that nothing but a vfs.Journal syncs. In a broker, another
// fsync could hide a commit that does too little.
type journaled struct {
	t       *testing.T
	volume  *volume
	journal vfs.Journal
	files   []vfs.File
	content []byte // of each file
}

func (j *journaled) name(i int) string { return filepath.Join(j.volume.Dir, fmt.Sprint(i)) }

func (j *journaled) open() {
	marker := filepath.Join(j.volume.Dir, "marker")
	harness.Must(j.t, os.WriteFile(marker, nil, 0o600))
	var err error
	j.journal, err = vfs.OS().OpenJournal(marker)
	harness.Must(j.t, err)
	j.files = make([]vfs.File, 100)
	for i := range j.files {
		j.files[i], err = vfs.OS().OpenWrite(j.name(i))
		harness.Must(j.t, err)
	}
	root, err := os.Open(j.volume.Dir)
	harness.Must(j.t, err)
	harness.Must(j.t, errors.Join(unix.Syncfs(int(root.Fd())), root.Close()))
}

func (j *journaled) close() {
	for _, f := range j.files {
		f.Close()
	}
	j.journal.Close()
}

func (j *journaled) append(size int) {
	data := bytes.Repeat([]byte{byte(size)}, size)
	for _, f := range j.files {
		_, err := f.WriteAt(data, int64(len(j.content)))
		harness.Must(j.t, err)
	}
	j.content = append(j.content, data...)
}

func (j *journaled) sync() error {
	return errors.Join(errors.Join(j.journal.Write(j.files)...), j.journal.Commit(j.files))
}

func TestJournalMakesAppendsAndNamesDurable(t *testing.T) {
	for _, kind := range []string{"ext4", "xfs"} {
		j := &journaled{t: t, volume: mountVolume(t, kind)}
		for _, size := range []int{100, 101, 5000, 60_001} { // within the last block, and beyond it
			j.open()
			j.append(size)
			renamed := filepath.Join(j.volume.Dir, fmt.Sprint("renamed-", size))
			harness.Must(t, os.Rename(j.name(0), renamed))
			harness.Must(t, j.sync())
			j.close()
			j.volume.cutPower(t)
			harness.Must(t, os.Rename(renamed, j.name(0)))
			for i := range j.files {
				if got, err := os.ReadFile(j.name(i)); err != nil || !bytes.Equal(got, j.content) {
					t.Fatalf("%s: file %d has %d bytes and the error %v, want the %d that were synced", kind, i, len(got), err, len(j.content))
				}
			}
		}
	}
}

func TestJournalReportsAFailedFileSystem(t *testing.T) {
	for _, kind := range []string{"ext4", "xfs"} {
		j := &journaled{t: t, volume: mountVolume(t, kind)}
		j.open()
		j.append(100)
		harness.Must(t, errors.Join(j.journal.Write(j.files)...))
		harness.Must(t, j.volume.ShutDown())
		if j.journal.Commit(j.files) == nil {
			t.Errorf("%s: the commit succeeded after a shutdown", kind)
		}
		j.close()
	}
}
