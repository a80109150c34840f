package segment

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage/vfs"
)

func TestLinkable(t *testing.T) {
	name := func(dir string, base int64, suffix string) string { return dir + "/" + baseName(base) + suffix }
	want := []string{name("a-0", 0, indexSuffix), name("a-0", 0, logSuffix), name("a-0", 6, snapshotSuffix)}
	sizes := map[string]int64{name("a-0", 6, logSuffix): 0}
	for _, file := range append([]string{
		name("a-0", 9, logSuffix), name("a-0", 9, indexSuffix), name("b-0", 0, logSuffix),
		name("a-0", 0, "-"+baseName(6)+swapSuffix), "a-0/" + metadataFile, propertiesFile, checkpointFile,
	}, want...) {
		sizes[file] = 1
	}
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(Linkable(sizes)))); diff != "" {
		t.Error(diff)
	}
}

// describeFiles returns the mode, modification time and content of each file in dir.
func describeFiles(t *testing.T, dir string) map[string]string {
	names, err := vfs.OS().ReadDir(dir)
	must(t, err)
	files := map[string]string{}
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		data, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		files[name] = fmt.Sprintf("%v %v %x", info.Mode(), info.ModTime(), data)
	}
	return files
}

// The log has 15 records of 75 bytes, in segments at the offsets 0, 6 and 12.
func TestLinkedFilesNeverChange(t *testing.T) {
	file := func(o Options, base int64, suffix string) string {
		return filepath.Join(o.Dir, orders.String(), baseName(base)+suffix)
	}
	for name, tt := range map[string]struct {
		damage func(Options) error
		kept   int // records
	}{
		"none":            {func(Options) error { return nil }, 15},
		"lost last file":  {func(o Options) error { return os.Remove(file(o, 12, logSuffix)) }, 12},
		"torn batch":      {func(o Options) error { return os.Truncate(file(o, 6, logSuffix), 200) }, 8},
		"torn first one":  {func(o Options) error { return os.Truncate(file(o, 6, logSuffix), 20) }, 6},
		"corrupt index":   {func(o Options) error { return os.WriteFile(file(o, 6, indexSuffix), []byte("junk"), 0o600) }, 15},
		"overlapping one": {func(o Options) error { return os.Rename(file(o, 12, logSuffix), file(o, 11, logSuffix)) }, 12},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(vfs.OS(), t.TempDir())
			s := openStore(t, o)
			l := openLog(t, s, smallSegments())
			for range 15 {
				appendBatch(t, l, batch(1, noon.UnixMilli(), "value 0"))
			}
			syncFiles(t, l)
			kill(s)
			must(t, os.RemoveAll(filepath.Join(o.Dir, checkpointFile)))
			linked := t.TempDir()
			sealed, err := filepath.Glob(filepath.Join(o.Dir, orders.String(), baseName(0)[:19]+"[06].*"))
			must(t, err)
			must(t, tt.damage(o))
			for _, name := range sealed {
				must(t, os.Chtimes(name, time.Time{}, noon))
				must(t, os.Link(name, filepath.Join(linked, filepath.Base(name))))
			}
			before := describeFiles(t, linked)

			want := slices.Repeat([]string{"value 0"}, tt.kept)
			for range 2 { // the second start follows a clean shutdown
				s = openStore(t, o)
				l = openLog(t, s, defaultConfig())
				appendBatch(t, l, batch(1, noon.UnixMilli(), "later"))
				want = append(want, "later")
				if diff := cmp.Diff(want, values(t, l, 0)); diff != "" {
					t.Errorf("records (-want +got):\n%s", diff)
				}
				stop(t, s)
			}
			if diff := cmp.Diff(before, describeFiles(t, linked)); diff != "" {
				t.Errorf("linked files (-before +after):\n%s", diff)
			}
			if got := findings(t, o); len(got) > 0 {
				t.Errorf("got the problems %q, want none", got)
			}
		})
	}
}

// allShared is a file system in which each file has another link.
type allShared struct{ *vfs.Crash }

func (allShared) Shared(string) (bool, error) { return true, nil }

func TestCopyOfSharedSegmentIsDurable(t *testing.T) {
	o, disk := backup(t, false)
	lose(t, o, checkpointFile)
	last := "/data/orders-0/" + baseName(12) + logSuffix
	edit(t, disk, last, func(b []byte) []byte { return b[:200] })
	file, err := disk.OpenWrite(last)
	must(t, err)
	must(t, file.Sync())
	must(t, disk.SyncDir("/data/orders-0"))
	o.FS = allShared{disk}
	kill(openStore(t, o))
	for seed := range uint64(20) {
		data, err := vfs.ReadFile(disk.AfterPowerCut(seed), last, 1000)
		must(t, err)
		if len(data) != 150 || !containsBatch(data, 13) {
			t.Fatalf("seed %d: got %x after a power failure, want the two whole batches", seed, data)
		}
	}
}

// A running backup links every file. A roll would give two segments the same name.
func TestEmptySharedSegmentIsNotRolled(t *testing.T) {
	o, disk := backup(t, false)
	lose(t, o, checkpointFile)
	edit(t, disk, "/data/orders-0/"+baseName(12)+logSuffix, func([]byte) []byte { return nil })
	o.FS = allShared{disk}
	l := openLog(t, openStore(t, o), defaultConfig())
	appendBatch(t, l, batch(1, noon.UnixMilli(), "later"))
	if got := len(l.segments()); got != 3 {
		t.Errorf("got %d segments, want 3", got)
	}
}
