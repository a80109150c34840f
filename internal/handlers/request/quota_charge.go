package request

import (
	"time"

	"kaasd/internal/quota"
	"kaasd/internal/quota/bucket"
)

// accounts holds what a call owes to its quotas. Families change it only through the methods of
// Call, which are in the files quota_*.go.
type accounts struct {
	// throttle is reported in the response and mutes the connection.
	throttle bucket.Throttle
	// mustRepeat means that a limit or a download has kept the request from doing its work.
	mustRepeat bool

	// If granted is set, grant is the fetch quota that was reserved at Call.FetchTime. It is
	// settled when the size of the response is known.
	grant   quota.Grant
	granted bool

	// Time spent waiting, which request_percentage does not count.
	parked     time.Duration // for records, a rebalance, memory or a CPU slot
	committing time.Duration // for commits

	charged time.Duration // handling time charged so far
	exempt  bool          // the request is exempt from request_percentage

	mutations map[string]bool // per charged topic, whether the mutation quota allowed it
}

// Quotas returns the quota client that the request is charged to.
func (c *Call) Quotas() *quota.Client { return c.quotaClient(c.Header.ClientID) }

// quotaClient returns the quota client for a client ID. It caches the last one, because
// a connection rarely changes its ID.
func (s *Session) quotaClient(clientID string) *quota.Client {
	if s.client == nil || s.clientID != clientID {
		s.closeQuotaClient()
		s.clientID = clientID
		if s.holding.Load().IsStatus() {
			s.client = s.Broker.Quotas.StatusClient(s.Principal().Name, clientID)
		} else {
			s.client = s.Broker.Quotas.Client(s.Principal().Name, clientID)
		}
	}
	return s.client
}

func (s *Session) closeQuotaClient() {
	if s.client != nil {
		s.client.Close()
		s.client = nil
	}
}

// AddThrottle makes t the throttle of the call, unless the call already has a longer one. The
// response reports that throttle, and the connection is muted for it.
func (c *Call) AddThrottle(t bucket.Throttle) { c.throttle = bucket.Larger(c.throttle, t) }

// AddTopicThrottle is like AddThrottle, but if both throttles are equally long, the earlier one
// stays. That decides which limit the client's reports name as the cause.
func (c *Call) AddTopicThrottle(t bucket.Throttle) { c.throttle = bucket.Larger(t, c.throttle) }

// Unthrottled runs f. What f charges stays charged, but does not throttle this call.
func (c *Call) Unthrottled(f func()) {
	before := c.throttle
	f()
	c.throttle = before
}

// throttled is a response with a throttle_time_ms field.
type throttled interface{ SetThrottle(ms int32) }

// announcesThrottle reports whether the response carries c.throttle. rskafka drops a response with a
// throttle time and repeats the request, which would store one batch without end. If its request has
// done its work, it is therefore only muted.
func (c *Call) announcesThrottle() bool {
	if !c.throttle.Muted() {
		return false
	}
	return c.mustRepeat || c.activity.SoftwareName != "rskafka"
}
