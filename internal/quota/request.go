package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// maxWork caps a single charge of request time.
const maxWork = time.Hour

// Work charges request handler time (KIP-124). A throttle lasts at most
// quota.window.size.seconds. The remaining debt carries over, up to quota.window.num
// windows.
func (c *Client) Work(d time.Duration, now time.Time) bucket.Throttle {
	return c.Charge(model.Request, int(min(max(d, 0), maxWork)), now)
}

// ExemptWork counts request time that is exempt from quotas.
func (e *Enforcer) ExemptWork(d time.Duration) { e.exemptNanos.Add(int64(d)) }

// HasRequestQuotas reports whether any request_percentage quota is enforced. If not,
// callers can skip measuring request time.
func (e *Enforcer) HasRequestQuotas() bool { return e.hasRequestQuotas.Load() }
