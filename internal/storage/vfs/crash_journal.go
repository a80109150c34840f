package vfs

import "slices"

// WithJournal gives c a Journal, and returns c. It does not cover the files in the directories
// elsewhere, which are named as in Calls. Call it before any other method.
func (c *Crash) WithJournal(elsewhere ...string) *Crash {
	c.journal = &crashJournal{c, elsewhere}
	return c
}

// OpenJournal implements FS.
func (c *Crash) OpenJournal(string) (Journal, error) {
	if c.journal == nil {
		return nil, ErrNoJournal
	}
	return c.journal, nil
}

// crashJournal records a "writeback" call for each file and then one "commit". Nothing is
// durable before the commit, and neither is what a file receives after its writeback.
type crashJournal struct {
	c         *Crash
	elsewhere []string
}

func (j *crashJournal) Covers(f File) bool {
	file, ok := f.(*crashFile)
	return ok && !slices.Contains(j.elsewhere, j.c.relative(parent(file.name)))
}

func (j *crashJournal) Sync(files []File) []error {
	mem := j.c.mem
	errs := make([]error, len(files))
	written := map[*crashFile][]byte{}
	for i, f := range files {
		file := f.(*crashFile)
		_, errs[i] = j.c.mutate("writeback %s", file.name)
		if errs[i] == nil && j.Covers(f) {
			mem.mu.RLock()
			written[file] = file.node().data.bytes()
			mem.mu.RUnlock()
		}
	}
	if _, err := j.c.mutate("commit"); err != nil {
		return failRest(errs, err)
	}
	for file, data := range written {
		mem.mu.Lock()
		file.node().durable = data
		mem.mu.Unlock()
		_ = mem.SyncDir(parent(file.name)) // it may have been renamed
	}
	return errs
}

func (j *crashJournal) Close() error { return nil }

func (f *crashFile) node() *node { return f.File.(*memoryFile).node }
