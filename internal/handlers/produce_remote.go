package handlers

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant"
)

// RemoteStore is the store of a cluster, whose commits wait for an upload.
type RemoteStore interface {
	// WaitForCapacity blocks while the buffers for uploads are full. Otherwise it
	// returns nil, even if ctx has ended.
	WaitForCapacity(ctx context.Context) error
}

// defaultUploadTimeout applies to a request that has no timeout or has not been read.
const defaultUploadTimeout = 30 * time.Second

// noWait turns a wait into a check.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// backpressure reports whether Produce requests must wait. A broker that is not serving
// rejects them instead, so that producers look for another leader.
func (h *Handlers) backpressure() bool {
	return h.clustered() && h.RemoteStore.WaitForCapacity(noWait) != nil && h.Cluster.Serving()
}

// watchCapacity returns a channel that is closed when the buffers for uploads are no longer full.
func (h *Handlers) watchCapacity() (free <-chan struct{}, stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), maxHold)
	go func() {
		defer cancel()
		_ = h.RemoteStore.WaitForCapacity(ctx) // awaitCapacity checks again
	}()
	return ctx.Done(), cancel
}

// uploadTimeout returns how long a request with this timeout may wait for the store.
func uploadTimeout(ms int32) time.Duration {
	return cmp.Or(time.Duration(max(ms, 0))*time.Millisecond, defaultUploadTimeout)
}

// awaitCapacity waits if the store has filled up since the request was admitted.
func (c *call) awaitCapacity(req *message.ProduceRequest) error {
	start := cmp.Or(c.heldSince, c.now)
	c.heldSince = time.Time{}
	if !c.h.backpressure() {
		return nil
	}
	defer c.addWait(time.Now())
	endWait := c.BeginWait(turns.ForUploads)
	defer endWait()
	ctx, cancel := context.WithDeadline(c.ctx, start.Add(uploadTimeout(req.TimeoutMs)))
	defer cancel()
	c.lastWait = tenant.ForUploads
	err := c.h.RemoteStore.WaitForCapacity(ctx)
	c.checkAbandoned(c.now)
	if err := cmp.Or(context.Cause(c.ctx), err); err != nil {
		return fmt.Errorf("wait for upload capacity: %w", err)
	}
	return nil
}

// admitGrowth is awaitCapacity for each batch that recompression has multiplied. One small
// request could otherwise add gigabytes to the upload buffers.
func (c *call) admitGrowth(req *message.ProduceRequest) error {
	if err := c.awaitCapacity(req); err != nil {
		return kafka.Errorf(kafka.NotEnoughReplicas, "this broker's upload buffers stayed full until the request timed out")
	}
	return nil
}
