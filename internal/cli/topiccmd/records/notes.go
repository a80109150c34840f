package records

import "sync"

// notes prints each kind of note once, because a stream can give a reason for it in every
// record. It is safe for concurrent use.
type notes struct {
	mu     sync.Mutex
	notef  func(format string, args ...any) // nil after close
	issued map[string]bool                  // by format
}

func newNotes(notef func(format string, args ...any)) *notes {
	return &notes{notef: notef, issued: map[string]bool{}}
}

func (n *notes) once(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.notef != nil && !n.issued[format] {
		n.issued[format] = true
		n.notef(format, args...)
	}
}

// close discards later notes, which a goroutine that outlives the command could issue.
func (n *notes) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.notef = nil
}
