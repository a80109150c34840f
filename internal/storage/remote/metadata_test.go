package remote

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

func TestCommitWaitsForTheMetadata(t *testing.T) {
	simulate(t, func(c *cluster) {
		var saved atomic.Bool
		c.options.SaveMetadata = func(context.Context) error {
			if !saved.Load() {
				return errors.New("not saved")
			}
			return nil
		}
		l := c.start().own(0)
		next := c.send(l, "a")
		time.Sleep(time.Second)
		equal(c, "high watermark before the metadata is saved", l.Offsets().HighWatermark, 0)
		saved.Store(true)
		c.must(l.Wait(c.Context(), next))
	})
}

func TestFloorWaitsUntilDeletionIsSaved(t *testing.T) {
	simulate(t, func(c *cluster) {
		var unsaved atomic.Bool
		c.options.GCDelay = 0
		c.options.SaveMetadata = func(context.Context) error {
			if unsaved.Load() {
				return errors.New("not saved")
			}
			return nil
		}
		n := c.start()
		c.commit(n.own(0), "a")
		unsaved.Store(true)
		c.must(n.Delete(partition(0).TopicPartition, partition(0).ID))
		time.Sleep(5 * time.Second)
		equal(c, "WAL objects before the deletion is saved", n.walObjects(), 1)
		unsaved.Store(false)
		time.Sleep(5 * time.Second)
		equal(c, "WAL objects afterwards", n.walObjects(), 0)
	})
}
