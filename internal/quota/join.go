package quota

import (
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Join decides whether a new connection must wait before its first request of
// kind k is read. Requests are charged even in debt, so without this a client
// could evade its quota by reconnecting for each one. size is what the request
// will be charged, or 0 if that is unknown. Join charges and announces nothing,
// and returns nil if the connection may proceed.
//
// A held connection waits for the debt that exists when it arrives. Held
// connections are released one by one, in order, at the bucket's rate. For
// Request they do not queue, because that throttle is capped at one window.
func (c *Client) Join(k model.Kind, size int, now time.Time) *Mute {
	if c.rejected != nil {
		return nil // its first request closes it
	}
	at := c.clock.Ticks(now)
	if b := c.bucket(k); b != nil {
		if m := c.join(b, size, at); m != nil {
			return m
		}
	}
	if k >= model.Directions {
		return nil
	}
	// The request's topics are unknown until it is read, so use the client's last ones.
	bound := c.record.State.binding.Load()
	for _, l := range slices.Concat(bound.limits[k], c.record.State.recentTopics(k)) {
		if !l.isEnforced() || !bound.includes(l, k) {
			continue
		}
		if m := c.join(l.bucket, size, at); m != nil {
			return m
		}
	}
	return nil
}

func (c *Client) join(b *bucket.Bucket, size int, at int64) (m *Mute) {
	b.Join(size, at, func(t bucket.Throttle) *bucket.Mute {
		m = c.mute(t)
		return &m.state
	})
	return m
}
