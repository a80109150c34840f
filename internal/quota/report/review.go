package report

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
)

// Review sets the quotas on byte rates beside what was measured.
type Review struct {
	peaks.Coverage
	PerBroker bool          `json:"per_broker,omitempty"` // each broker of a cluster has these limits for itself
	Produce   ReviewedTotal `json:"produce"`
	Fetch     ReviewedTotal `json:"fetch"`
	Matched   int           `json:"matched"`
	Entities  []Reviewed    `json:"entities"` // users by name, and then the other entities, unless they are sorted
}

// Reviewed is a user, or another entity with a quota.
type Reviewed struct {
	Entity       EntityName    `json:"entity"`
	Pool         string        `json:"pool,omitempty"`    // that has all of the user's clients
	Produce      *ReviewedRate `json:"produce,omitempty"` // nil without a quota and without traffic
	Fetch        *ReviewedRate `json:"fetch,omitempty"`
	LastActiveAt time.Time     `json:"last_active_at,omitzero"`
}

// ReviewedRate is one direction of a Reviewed, in bytes per second.
type ReviewedRate struct {
	Enforced *ReviewedLimit `json:"enforced,omitempty"`
	Observed *ReviewedLimit `json:"observed,omitempty"`
	Peak     float64        `json:"peak,omitempty"` // of 60 s
	// Limited has the throttles by any limit, and the excess of Observed alone.
	peaks.Limited
	Chart *peaks.Chart `json:"chart,omitempty"` // only with a limit on the rows
}

// ReviewedLimit is a quota.
type ReviewedLimit struct {
	Limit        float64 `json:"limit"`
	Level        string  `json:"level,omitempty"` // if it is set on another entity, such as a default
	Source       string  `json:"source"`
	BurstSeconds float64 `json:"burst_seconds,omitempty"` // unless it is the model's

	EndsAt     time.Time       `json:"ends_at,omitzero"`     // if it ends by itself
	Then       *Value          `json:"then,omitempty"`       // after EndsAt
	TriedSince time.Time       `json:"tried_since,omitzero"` // the first traffic under an observed quota
	Forecast   *peaks.Forecast `json:"forecast"`
}

// rate returns 0 if l is nil.
func (l *ReviewedLimit) rate() float64 { return cmp.Or(l, &ReviewedLimit{}).Limit }

// ReviewedTotal sums one direction of a Review.
type ReviewedTotal struct {
	Enforced     float64 `json:"enforced"`
	WithObserved float64 `json:"with_observed"` // if the observed quotas took the place of the enforced ones
	Unlimited    int     `json:"unlimited"`     // users with traffic, but with neither a quota nor a pool
	Peak         float64 `json:"peak"`          // of all clients together
	BrokerTotal  float64 `json:"broker_total,omitempty"`
}

func (t *ReviewedTotal) add(e *Reviewed, rate *ReviewedRate) {
	if rate == nil || model.HasDefault(e.Entity.Entity()) { // a default counts in the rows of its users
		return
	}
	t.Enforced = combine(t.Enforced, rate.Enforced.rate(), false)
	t.WithObserved = combine(t.WithObserved, cmp.Or(rate.Observed, rate.Enforced).rate(), false)
	if rate.Enforced == nil && rate.Observed == nil && e.Pool == "" {
		t.Unlimited++
	}
}

// ReviewQuery selects the rows of a Review.
type ReviewQuery struct {
	User   *string
	Search []string // words in lower case, which must all occur in the entity's name
	Sort   Order    // ByUse, ByRate or ByThrottle; otherwise by name
	Limit  int      // 0 for all rows
	Draft  *Draft   // is reviewed in place of the present quotas; may be nil

	Logins    []string
	IsDeleted func(user string) bool
}

// Matches reports whether an entity gets a row.
func (q *ReviewQuery) Matches(e kafka.Entity) bool {
	if q.User != nil && e.User != kafka.Named(*q.User) {
		return false
	}
	return !slices.ContainsFunc(q.Search, func(word string) bool { return !strings.Contains(strings.ToLower(e.String()), word) })
}

// ReviewRows sums, sorts and cuts the rows of a Review.
type ReviewRows struct {
	query  ReviewQuery
	review Review
}

// NewReviewRows returns empty rows.
func NewReviewRows(q ReviewQuery, m *peaks.Month) *ReviewRows {
	r := Review{Coverage: m.Coverage(), PerBroker: m.Brokers > 0 && !m.IsShared, Entities: []Reviewed{}}
	all := m.Of(peaks.Broker, "")
	r.Produce.Peak, r.Fetch.Peak = all.Peak(model.Produce), all.Peak(model.Fetch)
	return &ReviewRows{q, r}
}

// Add takes the rows in the order of their names.
func (r *ReviewRows) Add(e Reviewed) {
	r.review.Matched++
	r.review.Produce.add(&e, e.Produce)
	r.review.Fetch.add(&e, e.Fetch)
	r.review.Entities = append(r.review.Entities, e)
	if limit := r.query.Limit; limit > 0 && len(r.review.Entities) > 2*limit {
		r.cut()
	}
}

func (r *ReviewRows) cut() {
	rows := r.review.Entities
	if o := r.query.Sort; o != "" && o != ByUser {
		slices.SortStableFunc(rows, func(a, b Reviewed) int { return cmp.Compare(b.rank(o), a.rank(o)) })
	}
	r.review.Entities = rows[:min(len(rows), cmp.Or(r.query.Limit, len(rows)))]
}

// Review returns the result.
func (r *ReviewRows) Review() Review {
	r.cut()
	return r.review
}

// rank is highest for the rows that come first.
func (e *Reviewed) rank(o Order) (highest float64) {
	for _, rate := range [...]*ReviewedRate{e.Produce, e.Fetch} {
		switch {
		case rate == nil:
		case o == ByRate:
			highest = max(highest, rate.Peak)
		case o == ByThrottle:
			highest = max(highest, float64(rate.LastThrottledAt.Unix()))
		default:
			highest = max(highest, rate.use())
		}
	}
	return highest
}

// use says how close a direction is to its limits. One that was throttled has reached a limit. Traffic without
// a limit ranks only above no traffic.
func (r *ReviewedRate) use() (highest float64) {
	if r.ThrottledSeconds > 0 {
		highest = 1
	} else if r.Peak > 0 {
		highest = math.SmallestNonzeroFloat64
	}
	for _, l := range [...]*ReviewedLimit{r.Enforced, r.Observed} {
		if l != nil {
			highest = max(highest, l.Forecast.Use)
		}
	}
	return highest
}

// TryQuery asks about another quota for an entity.
type TryQuery struct {
	Entity EntityName
	Kind   model.Kind
	Rate   float64       // 0 for the present one
	Burst  time.Duration // 0 for the one that the quota would get
	InFile bool          // the entity is a user of the credentials file, where the quota would be set
}

// Tried is the answer to a TryQuery.
type Tried struct {
	Rate         float64         `json:"rate,omitempty"` // 0 if there is none, so that Forecast has only FitsFrom
	BurstSeconds float64         `json:"burst_seconds"`
	Forecast     *peaks.Forecast `json:"forecast"`
	Chart        *peaks.Chart    `json:"chart"`

	// How to set it:
	InFile         bool `json:"in_file,omitempty"`
	ObservedInFile bool `json:"observed_in_file,omitempty"`
	Overridden     bool `json:"overridden,omitempty"`
}

// SelectionOf returns the peaks that the forecasts of some entities need.
func SelectionOf(entities ...kafka.Entity) (s peaks.Selection) {
	for _, e := range entities {
		switch id := e.ClientID; {
		case model.IsNamed(id) && !id.Prefix:
			s.ClientIDs = append(s.ClientIDs, model.TruncateClientID(id.Name))
		case id.Present:
			s.AllClientIDs = true
		case model.IsNamed(e.User):
			s.Users = append(s.Users, e.User.Name)
		case e.User.Default:
			s.AllUsers = true
		}
	}
	return s
}
