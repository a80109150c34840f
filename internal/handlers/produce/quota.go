package produce

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/quota/model"
)

// Produce is charged after its appends, so a quota never rejects a batch. The client gets a
// throttle time instead, and package request mutes its connection for that long.

// chargeRequest charges the whole request to producer_byte_rate and to the shared limits of its
// client, even if no batch was stored.
func (p *produceCall) chargeRequest() {
	c := p.c
	c.AddThrottle(c.Quotas().Charge(model.Produce, c.Size, c.Now))
}

// chargeTopic charges the batches of one topic to the topic rules that match its name.
func (p *produceCall) chargeTopic(name string, requested *message.ProduceTopic) {
	c := p.c
	c.AddTopicThrottle(c.Quotas().ChargeTopic(name, request.RecordBytes(requested), c.Now))
}
