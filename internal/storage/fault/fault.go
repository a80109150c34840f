// Package fault injects network failures into calls, for tests. Packages kvtest and
// objecttest apply it to the stores of a cluster. It works under testing/synctest.
package fault

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// ErrInjected is the error of every injected failure.
var ErrInjected = errors.New("injected fault")

// Outcome is what happens to a call.
type Outcome uint8

// Outcomes. The caller cannot tell the last three apart.
const (
	Pass      Outcome = iota // apply the call and return its result
	Fail                     // return an error without applying the call
	LoseReply                // apply the call, then return an error
	ApplyLate                // return an error at once, and apply the call after Delay
)

// Fault describes the treatment of one call. The zero value changes nothing.
type Fault struct {
	Outcome Outcome
	Delay   time.Duration // before the call is applied or fails
	After   func()        // if not nil, runs after the call is applied and before the reply
}

// Injector decides the faults of one client, whose calls are described by C. The zero
// value passes every call. It is safe for concurrent use.
type Injector[C any] struct {
	mu     sync.Mutex
	hook   func(C) Fault
	cutOff bool
}

// SetHook sets the function that decides the fault of each call, or removes it if hook
// is nil. The hook runs on the caller's goroutine and may block.
func (i *Injector[C]) SetHook(hook func(C) Fault) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.hook = hook
}

// SetFault applies f to every call. It replaces the hook.
func (i *Injector[C]) SetFault(f Fault) { i.SetHook(func(C) Fault { return f }) }

// CutOff makes all calls fail until Restore, including those in flight.
func (i *Injector[C]) CutOff() { i.setCutOff(true) }

// Restore undoes CutOff.
func (i *Injector[C]) Restore() { i.setCutOff(false) }

func (i *Injector[C]) setCutOff(cutOff bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.cutOff = cutOff
}

func (i *Injector[C]) isCutOff() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.cutOff
}

func (i *Injector[C]) decide(call C) Fault {
	i.mu.Lock()
	hook, cutOff := i.hook, i.cutOff
	i.mu.Unlock()
	switch {
	case cutOff:
		// The delay lets virtual time advance while the caller retries.
		return Fault{Outcome: Fail, Delay: 10 * time.Millisecond}
	case hook != nil:
		return hook(call)
	}
	return Fault{}
}

// Run is Do for a call without a result.
func Run[C any](ctx context.Context, i *Injector[C], call C, apply func(context.Context) error) error {
	_, err := Do(ctx, i, call, func(ctx context.Context) (struct{}, error) { return struct{}{}, apply(ctx) })
	return err
}

// Do runs apply with the fault that i decides for call. apply may run after Do returns.
func Do[C, R any](ctx context.Context, i *Injector[C], call C, apply func(context.Context) (R, error)) (R, error) {
	var none R
	if err := ctx.Err(); err != nil {
		return none, err
	}
	f := i.decide(call)
	run := func(ctx context.Context) (R, error) {
		if f.After != nil {
			defer f.After()
		}
		return apply(ctx)
	}
	if f.Outcome == ApplyLate {
		time.AfterFunc(f.Delay, func() { _, _ = run(context.WithoutCancel(ctx)) })
		return none, ErrInjected
	}
	if f.Delay > 0 {
		select {
		case <-time.After(f.Delay):
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
	if f.Outcome == Fail || i.isCutOff() {
		return none, ErrInjected
	}
	result, err := run(ctx)
	if f.Outcome == LoseReply || i.isCutOff() {
		return none, ErrInjected
	}
	return result, err
}

// Random returns a hook that delays every call by up to maxDelay and fails the given
// share of them, in any of the three ways. A late call takes up to 50 times as long.
func Random[C any](seed uint64, share float64, maxDelay time.Duration) func(C) Fault {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(seed, 0))
	return func(C) Fault {
		mu.Lock()
		defer mu.Unlock()
		f := Fault{Delay: time.Duration(rng.Float64() * float64(maxDelay))}
		if rng.Float64() < share {
			f.Outcome = []Outcome{Fail, LoseReply, ApplyLate}[rng.IntN(3)]
		}
		if f.Outcome == ApplyLate {
			f.Delay *= 50
		}
		return f
	}
}
