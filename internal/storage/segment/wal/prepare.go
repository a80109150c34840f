package wal

import (
	"path"
	"slices"
	"time"
)

const (
	// A WAL is busy once a file has busyBytes of groups. A quieter one is released first, and stays small.
	busyBytes = 1 << 20

	// Files are prepared only if their groups average at most tinyGroupBytes. Larger ones use up the zeros so fast that
	// over one commit in a hundred would meet a step, and on a cloud volume that takes longer than zeros of its own.
	tinyGroupBytes = 2 * blockSize

	// Prepare syncs after each step, and a commit may wait for one. A step is what the disk writes in stepTime, and at
	// least maxZerosAhead. With steps of 1 MiB, one commit in a hundred would wait, even on a fast disk.
	stepTime = 10 * time.Millisecond
)

// WantsFile reports whether Prepare is due. The caller of Commit asks after each.
func (w *Writer) WantsFile() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.busy && len(w.all)+len(w.creating) < w.maxFiles && !slices.ContainsFunc(w.free, w.isWhole)
}

// isWhole reports whether no small group can extend the file.
func (w *Writer) isWhole(f *file) bool { return f.size >= w.fileBytes }

// Prepare adds a free file whose blocks have all been written, so that no commit has to write zeros. It may overlap
// any other call but Close. Once stop reports true, the file stays as short as it is.
func (w *Writer) Prepare(stop func() bool) error {
	return w.grow(func(f *file) {
		for step := int64(maxZerosAhead); !w.isWhole(f) && !stop(); {
			start := time.Now()
			size, err := f.writeZeros(f.size, min(f.size+step, w.fileBytes+int64(len(zeros))))
			if err != nil || f.Sync() != nil { // a commit writes these blocks again before it relies on them
				return
			}
			step = max((size-f.size)*int64(stepTime)/int64(max(time.Since(start), 1)), maxZerosAhead)
			f.size = size
		}
	})
}

// writeZeros writes whole pieces from pos up to limit, and returns their end.
func (f *file) writeZeros(pos, limit int64) (int64, error) {
	for ; pos+int64(len(zeros)) <= limit; pos += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:], pos); err != nil {
			return 0, err
		}
	}
	return pos, nil
}

// grow adds a free file. It calls fill, unless that is nil, before a commit can take the file.
func (w *Writer) grow(fill func(*file)) error {
	f := w.nameFile()
	if f == nil {
		return ErrFull
	}
	err := ErrFull
	if w.o.Allocate(w.fileBytes) == nil {
		err = w.create(f)
	}
	if err == nil && fill != nil {
		fill(f)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.creating = slices.DeleteFunc(w.creating, func(other *file) bool { return other == f })
	if err == nil {
		w.all = append(w.all, f)
		w.free = append(w.free, f)
		w.starved = false
	}
	return err
}

// nameFile returns a file with the lowest unused number, or nil if the WAL has all of its files.
func (w *Writer) nameFile() *file {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := slices.Concat(w.all, w.creating)
	for number := range w.maxFiles {
		name := path.Join(w.o.Dir, fileName(w.o.Epoch, number))
		if !slices.ContainsFunc(taken, func(f *file) bool { return f.name == name }) {
			f := &file{name: name, needs: map[Log]int64{}}
			w.creating = append(w.creating, f)
			return f
		}
	}
	return nil
}
