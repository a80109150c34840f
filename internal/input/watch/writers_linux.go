package watch

import (
	"encoding/binary"
	"maps"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// writers knows which files a program has changed and not yet closed. Half of a file can be valid, such as a limit
// without its unit. A nil *writers knows of none.
//
// It has its own inotify instance, because fsnotify does not offer the close event. A read lease would not do: it needs
// the file's owner, which a container's user seldom is, and NFS refuses it even if nobody writes.
type writers struct {
	fd    int
	files map[watched]*writeState
}

// watched is a name in a watched directory, or with an empty name a watched file.
type watched struct {
	descriptor int32
	name       string
}

type writeState struct {
	// opens keeps a change without a descriptor, as by truncate(2), from waiting for a close that never comes.
	opens    int
	modified bool // since a writer last closed the file
	changes  int
}

func newWriters() *writers {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil // the Watcher warns of the same cause
	}
	return &writers{fd: fd, files: map[watched]*writeState{}}
}

func (w *writers) close() {
	if w != nil {
		unix.Close(w.fd)
	}
}

// check reports whether path has a writer, and how many changes of it have been seen. It follows path from now on.
func (w *writers) check(path string) (isOpen bool, changes int) {
	if w == nil {
		return false, 0
	}
	w.readEvents()
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	// The directory shows the writer of a new file. The file shows one that uses another name, as outside a container.
	for target, name := range map[string]string{filepath.Dir(path): filepath.Base(path), path: ""} {
		const events = unix.IN_OPEN | unix.IN_MODIFY | unix.IN_CLOSE | unix.IN_MOVE | unix.IN_DELETE | unix.IN_EXCL_UNLINK
		descriptor, err := unix.InotifyAddWatch(w.fd, target, events)
		if err != nil {
			continue
		}
		key := watched{int32(descriptor), name}
		if w.files[key] == nil {
			w.files[key] = &writeState{}
		}
		isOpen = isOpen || w.files[key].modified && w.files[key].opens > 0
		changes += w.files[key].changes
	}
	return isOpen, changes
}

// readEvents applies the queued events. The kernel queues each before its system call returns.
func (w *writers) readEvents() {
	var buffer [4096]byte
	for {
		n, err := unix.Read(w.fd, buffer[:])
		if err != nil {
			return
		}
		for rest := buffer[:n]; len(rest) > 0; {
			var e unix.InotifyEvent
			size, _ := binary.Decode(rest, binary.NativeEndian, &e) // a read returns only whole events
			w.apply(watched{e.Wd, unix.ByteSliceToString(rest[size:][:e.Len])}, e.Mask)
			rest = rest[size:][e.Len:]
		}
	}
}

func (w *writers) apply(key watched, mask uint32) {
	switch s := w.files[key]; {
	case mask&unix.IN_Q_OVERFLOW != 0:
		clear(w.files) // a lost close must not block all reloads
	case mask&unix.IN_IGNORED != 0:
		maps.DeleteFunc(w.files, func(other watched, _ *writeState) bool { return other.descriptor == key.descriptor })
	case s == nil:
	case mask&unix.IN_OPEN != 0:
		s.opens++
	case mask&unix.IN_CLOSE_NOWRITE != 0:
		s.opens = max(0, s.opens-1)
	case mask&unix.IN_MODIFY != 0:
		s.modified = true
		s.changes++
	default: // the writer has closed the file, or the name no longer refers to it
		s.opens, s.modified = 0, false
	}
}
