package archive

import (
	"context"

	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
)

// background is a storage.Reader without a connection. No report shows its waits.
type background turns.Tenant

func (b background) Tenant() turns.Tenant { return turns.Tenant(b) }

func (background) BeginWait(turns.Cause) (end func()) { return func() {} }

// readerIn returns who takes turns for the downloads of a call.
func readerIn(ctx context.Context) storage.Reader {
	if r := storage.ReaderIn(ctx); r != nil {
		return r
	}
	return background{}
}

// forRead returns the context of a read by r, which may be nil.
func (l *Log) forRead(ctx context.Context, r storage.Reader) context.Context {
	if r == nil && l.o.Partition.IsInternal() {
		r = background(turns.Urgent) // a coordinator serves nobody until it has read its log
	}
	return storage.WithReader(ctx, r)
}

// forMerges returns a context whose downloads are the broker's own.
func forMerges(ctx context.Context) context.Context {
	return storage.WithReader(ctx, background(turns.Own("merge")))
}

// forCompaction returns a context whose downloads count for the topic's owner.
func (l *Log) forCompaction(ctx context.Context) context.Context {
	owner := l.config.Load().Holding.Tenant()
	return storage.WithReader(ctx, background{Pool: owner.Pool, User: owner.User})
}
