package broker

import (
	"context"
	"fmt"

	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/storage/backup"
	"kaasd/internal/storage/control"
	"kaasd/internal/storage/segment"
)

// EnableControl makes Run serve backups and the given operations on the control socket. It
// does nothing without a data directory. Call it before Run.
func (b *Broker) EnableControl(operations map[string]control.Handler) {
	if b.cfg.DataDir == config.InMemory {
		return
	}
	b.operations = operations
	if !b.cfg.Cluster.Enabled() {
		fsys := backup.NewFS(b.cfg.DataDir)
		b.cfg.Storage.FS = fsys
		serve := fsys.Handler(b.log.Named("backup"))
		b.operations[backup.Operation] = func(ctx context.Context, c *control.Conn) error {
			// A backup has no write-ahead log.
			store := b.store.(*segment.Store)
			if err := store.CheckReplayed(); err != nil {
				return err
			}
			resume, err := store.WriteThrough()
			defer resume()
			if err != nil {
				const remedy = "if the volume stays unwritable, stop the broker and copy its whole directory, including wal"
				return fmt.Errorf("write the newest records to their files: %w (%s)", err, remedy)
			}
			return serve(ctx, c)
		}
	}
}

// controlService creates the control socket. The broker also works without one.
func (b *Broker) controlService() []service {
	if b.operations == nil {
		return nil
	}
	s, err := control.Listen(b.cfg.DataDir)
	if err != nil {
		b.log.Warn("cannot create the control socket; backups need a stopped broker, and debug bundles are incomplete", zap.Error(err))
		return nil
	}
	return []service{{"control socket", func(ctx context.Context) error {
		s.Run(ctx, b.operations)
		return nil
	}}}
}
