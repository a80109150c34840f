package request

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"kaasd/internal/codec/message"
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
func (b *Broker) backpressure() bool {
	return b.Clustered() && b.RemoteStore.WaitForCapacity(noWait) != nil && b.Cluster.Serving()
}

// watchCapacity returns a channel that is closed when the buffers for uploads are no longer full.
func (b *Broker) watchCapacity() (free <-chan struct{}, stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), maxHold)
	go func() {
		defer cancel()
		_ = b.RemoteStore.WaitForCapacity(ctx) // AwaitCapacity checks again
	}()
	return ctx.Done(), cancel
}

// UploadTimeout returns how long a request with this timeout may wait for the store.
func UploadTimeout(ms int32) time.Duration {
	return cmp.Or(time.Duration(max(ms, 0))*time.Millisecond, defaultUploadTimeout)
}

// AwaitCapacity waits if a cluster's upload buffers have filled up since the request was admitted.
// It fails if the request times out or its client disconnects.
func (c *Call) AwaitCapacity(req *message.ProduceRequest) error {
	start := cmp.Or(c.heldSince, c.Now)
	c.heldSince = time.Time{}
	if !c.Broker.backpressure() {
		return nil
	}
	defer c.AddWait(time.Now())
	endWait := c.BeginWait(turns.ForUploads)
	defer endWait()
	ctx, cancel := context.WithDeadline(c.Ctx, start.Add(UploadTimeout(req.TimeoutMs)))
	defer cancel()
	c.lastWait = tenant.ForUploads
	err := c.Broker.RemoteStore.WaitForCapacity(ctx)
	c.checkAbandoned(c.Now)
	if err := cmp.Or(context.Cause(c.Ctx), err); err != nil {
		return fmt.Errorf("wait for upload capacity: %w", err)
	}
	return nil
}
