package backup

import "kaasd/internal/storage/vfs"

// copyFS is the file system on which a copy is verified and recovered. It leaves all syncs
// to destination.commit.
type copyFS struct{ vfs.FS }

func (c copyFS) Open(name string) (vfs.File, error)      { return withoutSync(c.FS.Open(name)) }
func (c copyFS) OpenWrite(name string) (vfs.File, error) { return withoutSync(c.FS.OpenWrite(name)) }
func (copyFS) SyncDir(string) error                      { return nil }

func withoutSync(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return copiedFile{f}, nil
}

type copiedFile struct{ vfs.File }

func (copiedFile) Sync() error { return nil }
