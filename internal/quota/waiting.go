package quota

import (
	"context"
)

type waitingKey struct{}

// Waiting returns a context that makes Alter report its waits for DNS, the Store and
// other alterations, so that the caller can exclude them from request time. Alter calls
// begin before each wait and the returned function after it.
func Waiting(ctx context.Context, begin func() (end func())) context.Context {
	return context.WithValue(ctx, waitingKey{}, begin)
}

func beginWait(ctx context.Context) (end func()) {
	if begin, ok := ctx.Value(waitingKey{}).(func() func()); ok {
		return begin()
	}
	return func() {}
}
