package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// A search for an offset by time reads whole batches and returns a few bytes. What it reads
// counts as fetched, or a client could read the disk without limit. The size is known only
// afterwards, so a search is charged as a produce is: even in debt, and after a Join.

// JoinSearch is JoinTopic for a search in a topic. Call Join with model.Fetch too.
func (c *Client) JoinSearch(topic string, now time.Time) *Mute {
	if !c.HasFetchTopicLimits() {
		return nil
	}
	return c.joinTopic(model.Fetch, topic, 0, now)
}

// ChargeSearch charges the n bytes that a search has read to all limits of a fetch.
func (c *Client) ChargeSearch(topic string, n int, now time.Time) bucket.Throttle {
	rules := c.chargeTopic(model.Fetch, topic, n, now)
	return bucket.Larger(rules, c.Charge(model.Fetch, n, now))
}
