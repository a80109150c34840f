package storage

import (
	"context"

	"kaasd/internal/limit/turns"
)

// Reader is a consumer's connection. A log calls it only during a read, a lookup or Records.WriteTo.
type Reader interface {
	Tenant() turns.Tenant
	BeginWait(turns.Cause) (end func())
}

type readerKey struct{}

// WithReader returns a context in which the downloads of Log.OffsetFor and Log.MaxTimestamp take
// the turns of r.
func WithReader(ctx context.Context, r Reader) context.Context {
	return context.WithValue(ctx, readerKey{}, r)
}

// ReaderIn returns the argument of WithReader, or nil.
func ReaderIn(ctx context.Context) Reader {
	r, _ := ctx.Value(readerKey{}).(Reader)
	return r
}
