// Package object defines the object store that holds a cluster's records. Package s3
// implements it with one attempt per call, and package retry adds the retry policy.
package object

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// Bucket is an object store with read-after-write consistency. Names are relative to
// cluster.prefix. It is safe for concurrent use. A call fails if it stops making
// progress. Package objecttest checks this contract.
//
// The store may still apply a failed attempt of Put or Delete after later calls, even if
// the call went on to succeed.
type Bucket interface {
	// Put atomically and durably stores the first size bytes of content, which it
	// does not read after it returns. After an error the outcome is unknown: the
	// object may exist, or may still appear after later calls.
	Put(ctx context.Context, name string, content io.ReaderAt, size int64) error

	// Get returns length bytes from offset, or fewer if the object ends before.
	// length is positive or ToEnd. The error for a missing object wraps ErrNotFound.
	Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)

	// List yields the objects with a name prefix, sorted by name. It stops after an
	// error.
	List(ctx context.Context, prefix string) iter.Seq2[Info, error]

	// Delete removes an object. Deleting a missing object succeeds.
	Delete(ctx context.Context, name string) error
}

// ToEnd is the length that selects the rest of an object.
const ToEnd = -1

var (
	// ErrNotFound means that an object does not exist.
	ErrNotFound = errors.New("object not found")
	// ErrUnavailable marks a failure that a repeated request may not have: an overloaded or
	// unreachable store, or an upload that was damaged in transit.
	ErrUnavailable = errors.New("object store unavailable")
	// ErrThrottled marks an ErrUnavailable with which the store asks for fewer requests.
	ErrThrottled = errors.New("the object store throttles requests")
	// ErrFull means that the store rejected a Put for lack of space or quota.
	ErrFull = errors.New("the bucket is full")
)

// Info describes an object.
type Info struct {
	Name     string
	Size     int64
	Modified time.Time
}

// Write stores data as an object.
func Write(ctx context.Context, b Bucket, name string, data []byte) error {
	return b.Put(ctx, name, bytes.NewReader(data), int64(len(data)))
}

// Read returns a whole object.
func Read(ctx context.Context, b Bucket, name string) ([]byte, error) {
	r, err := b.Get(ctx, name, 0, ToEnd)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}
