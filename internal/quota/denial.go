package quota

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/usage"
)

// toolWindow is how long after a listing a client counts as a tool.
const toolWindow = 5 * time.Minute

// Denials returns the users who have failed to log in, or whom an ACL has stopped.
func (e *Enforcer) Denials() *usage.Denials { return &e.denials }

// NoteListing records that the client lists groups or transactions, which no producer or consumer does.
func (c *Client) NoteListing(now time.Time) { c.record.State.listedAt.Store(&now) }

// IsTool reports whether any connection of the client has recently called NoteListing.
func (c *Client) IsTool(now time.Time) bool {
	at := c.record.State.listedAt.Load()
	return at != nil && now.Sub(*at) < toolWindow
}

// NoteDenial is NoteRejection for a request that the authorizer has denied.
func (c *Client) NoteDenial(r usage.Rejection) {
	c.enforcer.denials.Add(usage.Denial{Key: c.record.Key, Reason: usage.ReasonACL, Rejection: r})
	// Write on a topic implies IdempotentWrite, so the denial that names the topic has the whole remedy.
	last := c.record.Rejection.Recent(r.At)
	namesTopic := last != nil && last.Denied != nil && !last.SucceededSince && last.Target.Type == kafka.ResourceTopic
	if !namesTopic || r.Denied.Operation != kafka.OpIdempotentWrite.String() {
		c.NoteRejection(r)
	}
}
