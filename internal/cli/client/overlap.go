package client

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
)

// Overlapping requests share their connections, on which a broker handles one at a time.
// So they save round trips, and load a broker no more than a nearby command does.
const (
	maxReads = 64
	// MaxChanges bounds the changes that are on their way when one fails.
	MaxChanges = 8
)

// Result is what a read has returned for one item.
type Result[V any] struct {
	Value V
	Err   error
}

// ReadEach yields the items in order, each with the result of read. It reads up to maxReads items
// at once. Leaving the loop cancels the reads in progress, and waits for them.
func ReadEach[T, V any](ctx context.Context, items []T, read func(context.Context, T) (V, error)) iter.Seq2[T, Result[V]] {
	return func(yield func(T, Result[V]) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var pending []chan Result[V] // of the items from i on
		for i, item := range items {
			for _, next := range items[i+len(pending) : min(i+maxReads, len(items))] {
				result := make(chan Result[V], 1)
				pending = append(pending, result)
				running.Go(func() {
					value, err := read(ctx, next)
					result <- Result[V]{value, err}
				})
			}
			if !yield(item, <-pending[0]) {
				return
			}
			pending = pending[1:]
		}
	}
}

// ChangeEach changes up to limit items at once, and starts none after an error that stops accepts.
// It returns the results of those that it has started, which are the first ones, in order.
//
// The first item goes alone, so that a failure which all would share happens only once.
func ChangeEach[T any](items []T, limit int, stops func(error) bool, change func(T) error) []error {
	errs := make([]error, len(items))
	slots := make(chan struct{}, limit)
	var stopped atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	for i, item := range items {
		slots <- struct{}{}
		if stopped.Load() {
			return errs[:i]
		}
		running.Go(func() {
			errs[i] = change(item)
			if errs[i] != nil && stops(errs[i]) {
				stopped.Store(true)
			}
			<-slots
		})
		if i == 0 {
			running.Wait()
		}
	}
	return errs
}
