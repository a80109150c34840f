package segment

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"kaasd/internal/storage/vfs"
)

// fillingFS writes half of each batch once full is set, and reports that as os.File.WriteAt does.
type fillingFS struct {
	vfs.FS
	full atomic.Bool
}

type fillingFile struct {
	vfs.File
	full *atomic.Bool
}

func (f *fillingFS) OpenWrite(name string) (vfs.File, error) {
	file, err := f.FS.OpenWrite(name)
	if err != nil || !strings.HasSuffix(name, logSuffix) {
		return file, err
	}
	return fillingFile{file, &f.full}, nil
}

func (f fillingFile) WriteAt(p []byte, pos int64) (int, error) {
	if !f.full.Load() {
		return f.File.WriteAt(p, pos)
	}
	_, err := f.File.WriteAt(p[:len(p)/2], pos)
	return 0, errors.Join(err, vfs.ErrFull)
}

func TestWriteThatFillsTheDiskLeavesNoPartOfABatch(t *testing.T) {
	for _, size := range []int{1000, 2 * maxCopyBytes} { // through the buffer, and past it
		synctest.Test(t, func(t *testing.T) {
			fsys := &fillingFS{FS: vfs.NewCrash("/data")}
			s := openStore(t, alwaysOptions(fsys))
			defer terminate(s)
			l := openSynced(t, s, 1, alwaysConfig())[0]
			want := l.last().size.Load()
			fsys.full.Store(true)
			_, err := l.Append(batch(1, 0, strings.Repeat("x", size)), noon)
			if err == nil {
				err = l.sync(true)
			}
			if !errors.Is(err, vfs.ErrFull) {
				t.Errorf("%d bytes: got %v, want %v", size, err, vfs.ErrFull)
			}
			if got, _ := fsys.Stat(l.last().logPath); got != want {
				t.Errorf("%d bytes: the file has %d, want %d", size, got, want)
			}
		})
	}
}
