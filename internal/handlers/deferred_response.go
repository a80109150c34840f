package handlers

import (
	"context"
	"fmt"

	"kaasd/internal/codec"
)

// messageBytesPerByte is the approximate memory of a response's message for each encoded byte.
const messageBytesPerByte = 3

// deferredResponse is a payload that call.revise may change.
type deferredResponse struct{ *codec.Frame }

// deferResponse makes the reply, which is m encoded, wait for c.revise.
func (c *call) deferResponse(m codec.Message) {
	r := &deferredResponse{c.reply.Payload.(*codec.Frame)}
	c.reply.Payload = r
	c.reply.WaitBytes += messageBytesPerByte * r.Size()
	id, v, route, translated := c.header.CorrelationID, c.header.Version, c.route, c.translate(m)
	commit, revise := c.reply.Wait, c.revise
	c.reply.Wait = func(ctx context.Context) error {
		if commit != nil {
			if err := commit(ctx); err != nil {
				return err
			}
		}
		if !revise(ctx) {
			return nil
		}
		revised, err := codec.EncodeResponseChunked(id, v, route.IsFlexible(v), route.FlexibleResponseHeader(v), translated)
		if err != nil {
			return fmt.Errorf("encode response: %w", err)
		}
		r.Frame.Release()
		r.Frame = revised
		return nil
	}
}
