package objecttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
)

// Method names a method of object.Bucket.
type Method string

// Methods.
const (
	Put    Method = "Put"
	Get    Method = "Get"
	List   Method = "List"
	Delete Method = "Delete"
)

// Call describes a call to a hook.
type Call struct {
	Method         Method
	Name           string // the prefix, for List
	Offset, Length int64  // of Get
	Data           []byte // of Put; a copy, which the hook may keep
}

// Faulty is one client's connection to a bucket, with injected faults. Their errors wrap
// both fault.ErrInjected and object.ErrUnavailable.
type Faulty struct {
	fault.Injector[Call]
	bucket object.Bucket
}

var _ object.Bucket = (*Faulty)(nil)

// NewFaulty returns a client of bucket that has no faults yet.
func NewFaulty(bucket object.Bucket) *Faulty { return &Faulty{bucket: bucket} }

// Put implements object.Bucket.
func (f *Faulty) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	data, err := readContent(content, size)
	if err != nil {
		return err
	}
	return unavailable(fault.Run(ctx, &f.Injector, Call{Method: Put, Name: name, Data: data}, func(ctx context.Context) error {
		return object.Write(ctx, f.bucket, name, data)
	}))
}

// Get implements object.Bucket.
func (f *Faulty) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	call := Call{Method: Get, Name: name, Offset: offset, Length: length}
	body, err := fault.Do(ctx, &f.Injector, call, func(ctx context.Context) (io.ReadCloser, error) {
		return f.bucket.Get(ctx, name, offset, length)
	})
	return body, unavailable(err)
}

// List implements object.Bucket.
func (f *Faulty) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return func(yield func(object.Info, error) bool) {
		infos, err := fault.Do(ctx, &f.Injector, Call{Method: List, Name: prefix}, func(ctx context.Context) ([]object.Info, error) {
			return listAll(ctx, f.bucket, prefix)
		})
		if err != nil {
			yield(object.Info{}, unavailable(err))
		}
		for _, info := range infos {
			if !yield(info, nil) {
				return
			}
		}
	}
}

func listAll(ctx context.Context, b object.Bucket, prefix string) ([]object.Info, error) {
	var infos []object.Info
	for info, err := range b.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// Delete implements object.Bucket.
func (f *Faulty) Delete(ctx context.Context, name string) error {
	return unavailable(fault.Run(ctx, &f.Injector, Call{Method: Delete, Name: name}, func(ctx context.Context) error {
		return f.bucket.Delete(ctx, name)
	}))
}

func unavailable(err error) error {
	if errors.Is(err, fault.ErrInjected) {
		return fmt.Errorf("%w: %w", object.ErrUnavailable, err)
	}
	return err
}
