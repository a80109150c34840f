package segment

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path"

	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/vfs"
)

const progressFile = "cleaner-checkpoint"

func encodeProgress(p compact.Progress) []byte {
	out := fmt.Appendf(nil, "%d %d %d\n", p.FirstDirty, p.Goal, p.Horizon)
	return fmt.Appendf(out, "crc32c %08x\n", crc32.Checksum(out, castagnoli))
}

// decodeProgress returns the zero value for a corrupt file, so the whole log is
// cleaned again.
func decodeProgress(raw []byte) compact.Progress {
	var p compact.Progress
	if _, err := fmt.Sscan(string(raw), &p.FirstDirty, &p.Goal, &p.Horizon); err != nil || !bytes.Equal(raw, encodeProgress(p)) {
		return compact.Progress{}
	}
	return p
}

func (l cleanable) SaveProgress(p compact.Progress) error {
	return l.exclusive(func() error {
		l.mu.Lock()
		l.cleaned = p
		l.mu.Unlock()
		return vfs.WriteFile(l.store.o.FS, path.Join(l.dir(), progressFile), encodeProgress(p))
	})
}

// readProgress loads the cleaner's checkpoint. It discards one that reaches into
// the active segment, which means that the log was truncated.
func (r *recovery) readProgress() error {
	name := path.Join(r.dir, progressFile)
	raw, _ := vfs.ReadFile(r.fs, name, maxSmallFileBytes) // unreadable counts as corrupt
	p := decodeProgress(raw)
	if n := len(r.list); p.FirstDirty > r.l.start.Load() && (n == 0 || p.FirstDirty > r.list[n-1].base) {
		return errors.Join(r.fs.Remove(name), r.fs.SyncDir(r.dir))
	}
	r.st.cleaned = p
	return nil
}
