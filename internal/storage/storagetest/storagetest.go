// Package storagetest provides the contract test for implementations of
// storage.Store, and wrappers with slow or failing commits for testing the code
// that uses them.
package storagetest

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Backend creates empty storage for one test. Each call of the returned function
// opens a Store on that storage; the previous Store's Run has returned by then.
type Backend func(t *testing.T) (open func() storage.Store)

// Run checks a backend against the contracts of storage.Store and storage.Log
// in each flush mode.
func Run(t *testing.T, backend Backend) {
	modes := map[string]storage.Flush{"os": storage.FlushOS, "interval": storage.FlushInterval, "always": storage.FlushAlways}
	for name, test := range contract {
		for mode, flush := range modes {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				f := &fixture{T: t, open: backend(t)}
				f.config = storage.Config{Flush: flush, SegmentBytes: 1 << 20, IndexIntervalBytes: 100, RetentionAge: -1, RetentionBytes: -1}
				f.start()
				test(f)
			})
		}
	}
}

var (
	partition = kafka.TopicPartition{Topic: "orders"}
	topicID   = kafka.TopicID{1}
	otherID   = kafka.TopicID{2}
)

// fixture is a running store with one open log.
type fixture struct {
	*testing.T
	open   func() storage.Store
	config storage.Config
	store  storage.Store
	log    storage.Log
	stop   func()
}

func (f *fixture) start() {
	store := f.open()
	ctx, cancel := context.WithCancel(f.Context())
	done := make(chan error, 1)
	go func() { done <- store.Run(ctx) }()
	f.store, f.stop = store, sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			f.Errorf("Run: %v", err)
		}
	})
	f.Cleanup(f.stop)
	f.openLog(topicID)
}

func (f *fixture) openLog(id kafka.TopicID) {
	f.Helper()
	var err error
	f.log, err = f.store.Open(partition, id, f.config)
	f.must(err)
}

func (f *fixture) restart() {
	f.stop()
	f.start()
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func equal[T any](f *fixture, what string, got, want T) {
	f.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		f.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// commit appends a batch and waits for it.
func (f *fixture) commit(b record.Batch) storage.Appended {
	f.Helper()
	a, err := f.log.Append(b, time.Now())
	f.must(err)
	f.must(f.log.Wait(f.Context(), a.NextOffset))
	return a
}

// appendCode returns the error code of appending b.
func (f *fixture) appendCode(b record.Batch) kafka.Code {
	_, err := f.log.Append(b, time.Now())
	return kafka.CodeOf(err)
}

// readCode returns the error code of reading at offset.
func (f *fixture) readCode(offset int64) kafka.Code {
	_, err := readBatches(f.Context(), f.log, storage.Read{Offset: offset, AtLeast1: true})
	return kafka.CodeOf(err)
}

// values concatenates the committed values from offset on.
func (f *fixture) values(offset int64) string {
	f.Helper()
	var values []byte
	for {
		batches, err := readBatches(f.Context(), f.log, storage.Read{Offset: offset, MaxBytes: 1 << 20, AtLeast1: true})
		f.must(err)
		if len(batches) == 0 {
			return string(values)
		}
		for _, b := range batches {
			f.must(b.Check())
			for r, err := range b.Records() {
				f.must(err)
				if r.Offset >= offset {
					equal(f, "record offset", r.Offset, offset)
					values, offset = append(values, r.Value...), offset+1
				}
			}
		}
	}
}

// batch returns one record per byte of values. The byte is also its timestamp.
func batch(values string) record.Batch {
	b := record.NewBuilder(record.None)
	for _, v := range []byte(values) {
		b.Add(int64(v), nil, []byte{v})
	}
	return b.Batch()
}

// readBatches copies the result of one Read.
func readBatches(ctx context.Context, log storage.Log, r storage.Read) ([]record.Batch, error) {
	batches, _, err := readSlice(ctx, log, r)
	return batches, err
}

// readSlice is readBatches that also returns the released slice.
func readSlice(ctx context.Context, log storage.Log, r storage.Read) ([]record.Batch, storage.Slice, error) {
	slice, err := log.Read(ctx, r)
	if err != nil || slice.Records == nil {
		return nil, slice, err
	}
	defer slice.Records.Release()
	var buf bytes.Buffer
	if _, err := slice.Records.WriteTo(&buf); err != nil {
		return nil, slice, err
	}
	var batches []record.Batch
	next := int64(-1)
	for rest := buf.Bytes(); len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err != nil {
			return nil, slice, err
		}
		batches, next = append(batches, b), b.NextOffset()
	}
	if buf.Len() != slice.Records.Size() || next != slice.Next {
		return nil, slice, fmt.Errorf("read %d bytes up to offset %d, but the slice declares %d bytes up to offset %d",
			buf.Len(), next, slice.Records.Size(), slice.Next)
	}
	return batches, slice, nil
}
