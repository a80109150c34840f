//go:build !linux

package watch

// writers knows of no writer, because only Linux reports that a file has been closed.
type writers struct{}

func newWriters() *writers { return nil }

func (*writers) close() {}

func (*writers) check(string) (isOpen bool, changes int) { return false, 0 }
