package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// caughtSignal is the cause of an interruptible context that has ended.
type caughtSignal struct{ syscall.Signal }

func (s caughtSignal) Error() string { return s.String() }

// Is lets callers treat the signal as any other cancellation.
func (caughtSignal) Is(target error) bool { return target == context.Canceled }

// interruptible returns a context that ends at SIGINT or SIGTERM. A second signal ends the
// process, which may be blocked in a write or waiting for a response.
func interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		defer signal.Stop(signals)
		select {
		case s := <-signals:
			cancel(caughtSignal{s.(syscall.Signal)})
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// endBySignal ends the process as if s had not been caught, because shells and scripts tell that
// from a failure. It returns a shell's code for s if the process survives, as PID 1 does.
func endBySignal(s syscall.Signal) int {
	if s != syscall.SIGPIPE { // Go ignores it unless a write causes it
		signal.Reset(s)
		_ = syscall.Kill(os.Getpid(), s)
		time.Sleep(time.Second) // another thread may receive it
	}
	return 128 + int(s)
}
