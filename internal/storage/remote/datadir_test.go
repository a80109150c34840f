package remote

import (
	"errors"
	"strings"
	"testing"

	"kaasd/internal/storage/vfs"
)

func TestForeignDirectoryIsRejectedUntouched(t *testing.T) {
	for file, want := range map[string]string{"meta.properties": "kaasd cluster import", "notes.txt": `contains "notes.txt"`} {
		c, fsys := newCluster(t), vfs.NewCrash("/data")
		c.must(vfs.WriteFile(fsys, "/data/"+file, nil))
		if _, err := claimDir(fsys, "/data"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("claimDir with %s = %v, want %q", file, err, want)
		}
		names, err := fsys.ReadDir("/data")
		c.must(err)
		equal(c, "entries", names, []string{file})
	}
}

func TestDirectoryIsLockedAndEmptied(t *testing.T) {
	c, fsys, dir := newCluster(t), vfs.OS(), t.TempDir()
	lock, err := claimDir(fsys, dir)
	c.must(err)
	cached := dir + "/cluster-cache/wal/1"
	c.must(errors.Join(fsys.MkdirAll(dir+"/lost+found"), fsys.MkdirAll(dir+"/cluster-cache/wal"), vfs.WriteUnsynced(fsys, cached, nil)))

	_, err = claimDir(fsys, dir)
	_, locked := errors.AsType[*vfs.LockedError](err)
	equal(c, "a second broker is locked out", locked && vfs.Exists(fsys, cached), true)

	c.must(lock.Close())
	lock, err = claimDir(fsys, dir)
	c.must(err)
	defer lock.Close()
	equal(c, "the cache survives a restart", vfs.Exists(fsys, cached), false)
}
