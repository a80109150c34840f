package vfs

// ObserveReads returns fsys with a callback that gets the size of each ReadAt of its files.
// If the callback returns an error, so does the read.
func ObserveReads(fsys FS, observe func(n int) error) FS { return observedFS{fsys, observe} }

type observedFS struct {
	FS
	observe func(n int) error
}

func (o observedFS) Open(name string) (File, error)      { return o.wrap(o.FS.Open(name)) }
func (o observedFS) OpenWrite(name string) (File, error) { return o.wrap(o.FS.OpenWrite(name)) }

func (o observedFS) wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return observedFile{f, o.observe}, nil
}

type observedFile struct {
	File
	observe func(n int) error
}

func (f observedFile) ReadAt(p []byte, pos int64) (int, error) {
	n, err := f.File.ReadAt(p, pos)
	if stop := f.observe(n); stop != nil {
		return 0, stop
	}
	return n, err
}
