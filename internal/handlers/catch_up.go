package handlers

import (
	"context"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// catchUpTimeout bounds the delay of a request while etcd is unavailable.
const catchUpTimeout = time.Second

// catchUp updates c.image with the changes that other brokers have committed, and
// reports whether there were any. It asks etcd at most once per request. If that fails,
// the request continues with the metadata that this broker has.
func (c *call) catchUp() bool {
	if !c.h.clustered() || !c.h.Cluster.Serving() || !once(&c.caughtUp) {
		return false
	}
	c.releaseSlot()
	defer c.addCommitWait(time.Now())
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	_ = c.h.Metadata.CatchUp(ctx) // the store logs and counts failures
	old := c.image
	c.image = c.h.Metadata.Image()
	return c.image != old
}

// consistent makes an API catch up first, so that a client sees the changes that it has
// made through another broker.
func (r route) consistent() route {
	handle := r.handle
	r.handle = func(c *call, body []byte) (codec.Message, error) {
		c.catchUp()
		return handle(c, body)
	}
	return r
}

var errNotServing = kafka.Errorf(kafka.NotLeaderOrFollower, "this broker has lost contact with the cluster")

// mustSendAway reports whether a request for brokers or leaders must close the connection,
// because the broker's view of the cluster may be outdated. Clients would otherwise keep asking
// this broker. The first such request of a connection is exempt, because franz-go takes an
// earlier close for missing authentication and gives up.
func (c *call) mustSendAway() bool { return !once(&c.sawCluster) && !c.h.Cluster.Serving() }

// whileServing makes an API close the connection without a response if mustSendAway.
func (r route) whileServing() route {
	handle := r.handle
	r.handle = func(c *call, body []byte) (codec.Message, error) {
		if c.mustSendAway() {
			return nil, errNotServing
		}
		return handle(c, body)
	}
	return r
}
