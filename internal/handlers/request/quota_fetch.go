package request

import (
	"encoding/binary"

	"kaasd/internal/codec"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// TakeGrant reserves fetch quota for a response of size bytes, or throttles the call and returns
// false. atEnd means that the response leaves the consumer no backlog.
func (c *Call) TakeGrant(size int, atEnd bool) bool {
	unread := 0
	if atEnd {
		unread = size
	}
	c.Quotas().SetUnread(unread)
	c.grant = c.Quotas().Take(model.Fetch, size, c.FetchTime)
	c.granted = !c.grant.Throttle.Muted()
	if !c.granted {
		c.throttle = c.grant.Throttle
	}
	return c.granted
}

// GrantedBytes returns how many bytes the last successful TakeGrant has reserved. That can be fewer
// than it asked for.
func (c *Call) GrantedBytes() int { return c.grant.Bytes }

// settleGrant charges the actual size of a Fetch response. The throttle depends on that
// size, so it is written into the frame after encoding.
func (c *Call) settleGrant(f *codec.Frame) {
	if !c.granted {
		return
	}
	c.granted = false
	byRule := c.throttle
	c.throttle = bucket.Larger(c.grant.Settle(f.Size()-sizePrefix, c.FetchTime), byRule)
	c.grant.ReleaseSlots(byRule)
	if c.announcesThrottle() {
		binary.BigEndian.PutUint32(f.Head()[c.throttleOffset():], uint32(c.throttle.Millis()))
	}
}

// RefundGrant returns the quota reserved for a response that will not be sent.
func (c *Call) RefundGrant() {
	if c.granted {
		c.granted = false
		c.grant.Settle(0, c.FetchTime)
	}
}

// Withhold marks a fetch whose records are left out, so that its client must repeat it. Any
// reserved quota is returned.
func (c *Call) Withhold() {
	if c.granted {
		c.RefundGrant()
		c.grant.ReleaseSlots(c.throttle)
	}
	c.mustRepeat = true
}

// throttleOffset returns the position of throttle_time_ms in a Fetch response frame:
// after the size, the correlation ID and any header tags.
func (c *Call) throttleOffset() int {
	if c.Route.FlexibleResponseHeader(c.Header.Version) {
		return sizePrefix + 5
	}
	return sizePrefix + 4
}
