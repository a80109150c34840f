package report

import (
	"cmp"
	"time"

	"kaasd/internal/quota/usage"
)

// Review sets the quotas on byte rates beside what was measured. See MergePeaks for the peaks of several brokers.
type Review struct {
	Since           time.Time     `json:"since"`
	MeasuredSeconds float64       `json:"measured_seconds"`
	Incomplete      bool          `json:"incomplete,omitempty"` // see usage.Peaks
	Produce         ReviewedTotal `json:"produce"`
	Fetch           ReviewedTotal `json:"fetch"`
	Entities        []Reviewed    `json:"entities"` // users by name, and then the quotas for client IDs
}

// Reviewed is a user, or an entity with a quota for a client ID or a prefix.
type Reviewed struct {
	Entity       EntityName    `json:"entity"`
	Pool         string        `json:"pool,omitempty"`    // that has all of the user's clients
	Produce      *ReviewedRate `json:"produce,omitempty"` // nil without a quota and without traffic
	Fetch        *ReviewedRate `json:"fetch,omitempty"`
	LastActiveAt time.Time     `json:"last_active_at,omitzero"`
}

// ReviewedRate is one direction of a Reviewed, in bytes per second.
type ReviewedRate struct {
	Enforced ReviewedLimit `json:"enforced,omitzero"`
	Observed ReviewedLimit `json:"observed,omitzero"`
	Peak     float64       `json:"peak,omitempty"`
	usage.Limited
}

// ReviewedLimit is a quota. The zero value is none.
type ReviewedLimit struct {
	Limit float64 `json:"limit"`
	Level string  `json:"level,omitempty"` // if it is set on another entity, such as a default

	EndsAt       time.Time `json:"ends_at,omitzero"` // if it ends by itself
	Then         *Value    `json:"then,omitempty"`   // after EndsAt
	Source       string    `json:"source"`
	BurstSeconds float64   `json:"burst_seconds,omitempty"` // unless it is the model's
}

// ReviewedTotal sums one direction of a Review.
type ReviewedTotal struct {
	Enforced     float64 `json:"enforced"`
	WithObserved float64 `json:"with_observed"` // if the observed quotas took the place of the enforced ones
	Unlimited    int     `json:"unlimited"`     // users with traffic, but with neither a quota nor a pool
	Peak         float64 `json:"peak"`          // of all clients together
	BrokerTotal  float64 `json:"broker_total,omitempty"`
}

// Add appends an entity with its peak, and with its quotas by direction.
func (r *Review) Add(e Reviewed, p usage.Peak, produce, fetch ReviewedRate) {
	add := func(total *ReviewedTotal, rate ReviewedRate, peak float64, limited usage.Limited) *ReviewedRate {
		rate.Peak, rate.Limited = peak, limited
		total.Enforced = combine(total.Enforced, rate.Enforced.Limit, false)
		total.WithObserved = combine(total.WithObserved, cmp.Or(rate.Observed.Limit, rate.Enforced.Limit), false)
		hasQuota := rate.Enforced.Limit > 0 || rate.Observed.Limit > 0
		isUser := e.Entity == EntityName{User: e.Entity.User}
		if isUser && peak > 0 && !hasQuota && e.Pool == "" {
			total.Unlimited++
		}
		if !hasQuota && (peak == 0 || !isUser) {
			return nil
		}
		return new(rate)
	}
	e.Produce = add(&r.Produce, produce, p.Produce, p.ProduceLimited)
	e.Fetch = add(&r.Fetch, fetch, p.Fetch, p.FetchLimited)
	e.LastActiveAt = p.LastActiveAt
	r.Entities = append(r.Entities, e)
}
