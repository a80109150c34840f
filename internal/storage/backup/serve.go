package backup

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/control"
)

// Operation names the backup on the control socket. The broker sends the entries of a
// snapshot. It then confirms each message of the command, unless the snapshot is invalid.
const Operation = "backup"

// releaseWait is how long a backup waits for the previous one to release its snapshot.
const releaseWait = 2 * time.Second

// Handler returns the broker's side of Operation. Call it once.
func (f *FS) Handler(log *zap.Logger) control.Handler {
	running := make(chan struct{}, 1)
	return func(ctx context.Context, c *control.Conn) error {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		case <-time.After(releaseWait):
			return errors.New("another backup of this broker is in progress")
		}
		log.Info("backup started")
		start := time.Now()
		err := f.serve(ctx, c)
		if errors.Is(err, control.ErrClosed) {
			err = nil
		}
		err = errors.Join(err, f.release())
		log.Info("released the snapshot of a backup", zap.Duration("took", time.Since(start)), zap.Error(err))
		return err
	}
}

func (f *FS) serve(ctx context.Context, c *control.Conn) error {
	s, err := f.snapshot(ctx)
	if err != nil {
		return err
	}
	if err := c.Send(s.entries); err != nil {
		return err
	}
	for {
		if err := c.Receive(nil); err != nil {
			return err
		}
		if err := s.failure(); err != nil {
			return err
		}
		if err := c.Send(nil); err != nil {
			return err
		}
	}
}
