package produce

import (
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
)

// decoderWaiter is a call whose batch waits for a decoder.
type decoderWaiter request.Call

var _ record.Waiter = (*decoderWaiter)(nil)

func (w *decoderWaiter) Tenant() turns.Tenant { return w.Session.Tenant() }

func (w *decoderWaiter) BeginWait(cause turns.Cause) func() {
	start := time.Now()
	end := w.Session.BeginWait(cause)
	return func() {
		end()
		(*request.Call)(w).AddWait(start)
	}
}

// admitGrowth waits for upload capacity again, for each batch that recompression has made several
// times larger. One small request could otherwise add gigabytes to the upload buffers.
func admitGrowth(c *request.Call, req *message.ProduceRequest) error {
	if err := c.AwaitCapacity(req); err != nil {
		return kafka.Errorf(kafka.NotEnoughReplicas, "this broker's upload buffers stayed full until the request timed out")
	}
	return nil
}
