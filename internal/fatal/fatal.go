// Package fatal lets the owner of shared state declare that a panic must end
// the process.
//
// The broker normally recovers from a panic in a request and closes only that
// connection. That is unsafe if the panic interrupted an update of durable
// state: a lock may still be held, or memory may no longer match the log. A
// restart rebuilds such state from disk.
package fatal

import "fmt"

// OnPanic marks a panic that unwinds the calling function as fatal. It must be
// deferred directly, in each entry point that locks or changes the state:
//
//	defer fatal.OnPanic()
//
// The panic continues with its original stack trace.
func OnPanic() {
	switch v := recover().(type) {
	case nil:
	case marked:
		panic(v)
	default:
		panic(marked{v})
	}
}

// Is reports whether a value returned by recover was marked by OnPanic. If so,
// the caller must end the process.
func Is(recovered any) bool {
	_, ok := recovered.(marked)
	return ok
}

// marked wraps the value of a fatal panic.
type marked struct{ value any }

// Error returns the text of the original panic, which the runtime prints.
func (m marked) Error() string { return fmt.Sprint(m.value) }
