package vfs

import "slices"

// WithJournal gives c a Journal, and returns c. It does not cover the files in the directories
// elsewhere, which are named as in Calls. Call it before any other method.
func (c *Crash) WithJournal(elsewhere ...string) *Crash {
	c.journal = &crashJournal{c: c, elsewhere: elsewhere, written: map[*node][]byte{}}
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
	written   map[*node][]byte // content that awaits a commit; guarded by c.mem.mu
}

func (j *crashJournal) Covers(f File) bool {
	file, ok := f.(*crashFile)
	return ok && !slices.Contains(j.elsewhere, j.c.relative(parent(file.name)))
}

func (j *crashJournal) Write(files []File) []error {
	errs := make([]error, len(files))
	for i, f := range files {
		file := f.(*crashFile)
		_, errs[i] = j.c.mutate("writeback %s", file.name)
		if errs[i] != nil {
			file.failWriteback(errs[i])
			continue
		}
		j.c.mem.mu.Lock()
		j.written[file.node()] = file.node().afterSync()
		j.c.mem.mu.Unlock()
	}
	return errs
}

func (j *crashJournal) Commit(files []File) error {
	if _, err := j.c.mutate("commit"); err != nil {
		for _, f := range files {
			f.(*crashFile).failWriteback(err)
		}
		return err
	}
	mem := j.c.mem
	for _, f := range files {
		if !j.Covers(f) {
			continue
		}
		file := f.(*crashFile)
		mem.mu.Lock()
		if data, ok := j.written[file.node()]; ok {
			file.node().durable = data
			delete(j.written, file.node())
		}
		mem.mu.Unlock()
		_ = mem.SyncDir(parent(file.name)) // the directory may be gone
	}
	return nil
}

func (j *crashJournal) Close() error { return nil }

func (f *crashFile) node() *node { return f.File.(*memoryFile).node }
