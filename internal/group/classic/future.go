package classic

// Future is the result of a request that may have to wait for other members.
// Abandoning it does not affect membership. It is safe for concurrent use.
type Future[T any] struct {
	done  chan struct{}
	value T
}

func newFuture[T any]() *Future[T] { return &Future[T]{done: make(chan struct{})} }

// Resolved returns a Future that already holds v.
func Resolved[T any](v T) *Future[T] {
	f := newFuture[T]()
	f.resolve(v)
	return f
}

// Done returns a channel that is closed when the result is available.
func (f *Future[T]) Done() <-chan struct{} { return f.done }

// Value returns the result. It must not be called before Done is closed.
func (f *Future[T]) Value() T { return f.value }

// resolve sets the result, unless it is already set.
func (f *Future[T]) resolve(v T) {
	select {
	case <-f.done:
	default:
		f.value = v
		close(f.done)
	}
}
