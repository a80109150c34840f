package stored

import (
	"encoding/json"
	"math"
	"slices"
	"time"

	"kaasd/internal/health"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
)

// maxStatusBytes bounds an encoded Status. A Kafka string holds math.MaxInt16 bytes.
const maxStatusBytes = math.MaxInt16 - 1

// Status is the value of the read-only config kaasd.tenant.NAME.status: one tenant on one
// broker, without exempt clients. Members read it, so it names nothing of another tenant.
// Each field says how the values of several brokers combine; one that does not is the same
// on all of them.
type Status struct {
	Broker        int32   `json:"broker"`         // differs
	Mode          string  `json:"mode"`           // enforce or observe
	WindowSeconds float64 `json:"window_seconds"` // over which rates and throttled shares are measured
	Clustered     bool    `json:"clustered,omitempty"`
	// ClientIDQuotas is set if the quota model has quotas for client IDs.
	ClientIDQuotas bool `json:"client_id_quotas,omitempty"`
	// Waiting is the tenant's longest wait for a turn. Take the one with the largest share.
	Waiting turns.Waiting `json:"waiting,omitzero"`
	// Faults are what the broker knows to be wrong. Pass those of all brokers to health.Combine.
	Faults []health.Fault `json:"faults,omitempty"`
	// TotalRetention is set if the tenant has one. Combine it with Plus.
	TotalRetention *RetentionStatus `json:"total_retention,omitempty"`

	// These are set only in the value of UserStatusConfig, which describes one user and has no Rates.
	User        string        `json:"user,omitempty"`
	Limits      []LimitStatus `json:"limits,omitempty"`       // take each once
	SeesTenants bool          `json:"sees_tenants,omitempty"` // it is a member of one, or may describe them all
	SyncsAlways bool          `json:"syncs_always,omitempty"` // the broker is a single node with log.flush=always

	// ShareGroups are those that this broker coordinates and the client may describe. The ones with the
	// fewest failed records are left out if the list is too long.
	ShareGroups []ShareGroupStatus `json:"share_groups,omitempty"`

	Rates        []RateStatus        `json:"rates"`        // produce, fetch, and request if it is limited
	Resources    []ResourceStatus    `json:"resources"`    // those that are used, limited or were rejected
	Users        []UserStatus        `json:"users"`        // with open connections, most first
	Applications []ApplicationStatus `json:"applications"` // rejected, then throttled or waiting, then busiest first

	// The entries at the end of those two lists that did not fit. The same entry can be
	// missing on several brokers, so take the maximum and read it as "at least".
	OmittedUsers        int `json:"omitted_users,omitempty"`
	OmittedApplications int `json:"omitted_applications,omitempty"`
}

// RateStatus is the tenant's use of one rate, in bytes per second or, for request, in
// percent of one thread. Quota identifies it.
type RateStatus struct {
	Quota string  `json:"quota"`           // produce, fetch or request
	Rate  float64 `json:"rate"`            // adds up
	Limit float64 `json:"limit,omitempty"` // 0 is none
	// PerBroker is set in a cluster if each broker allows Limit. Otherwise Limit bounds the sum.
	PerBroker bool `json:"per_broker,omitempty"`
	// Share is the tenant's current share of the broker total, if there is one. It adds up.
	Share float64 `json:"share,omitempty"`
	// ThrottledShare is the part of the window, from 0 to 1, in which Limit muted a
	// connection. Take the maximum.
	ThrottledShare float64 `json:"throttled_share,omitempty"`
	// LastThrottledAt is when Limit last muted a connection. Take the latest.
	LastThrottledAt *time.Time `json:"last_throttled_at,omitempty"`
	// UsedMostBy is set while Limit or Share throttles a byte rate. For several brokers, add
	// up Applications and take the busiest.
	UsedMostBy *HeaviestApplication `json:"used_most_by,omitempty"`
}

// HeaviestApplication is the application that uses most of a shared limit.
type HeaviestApplication struct {
	User        string  `json:"user"`
	Application string  `json:"application"`
	Rate        float64 `json:"rate"`
}

// ResourceStatus is what the tenant holds of one resource. Resource identifies it.
type ResourceStatus struct {
	Resource string `json:"resource"`        // such as storage, partitions or connections
	Unit     string `json:"unit"`            // bytes or count
	Used     int64  `json:"used"`            // adds up; in a cluster, only the controller counts partitions
	Limit    int64  `json:"limit,omitempty"` // the tenant's max_ key; 0 is none
	// PerBroker is set in a cluster if each broker allows Limit. Otherwise Limit bounds the sum.
	PerBroker bool `json:"per_broker,omitempty"`
	// FairLimit is this broker's fair limit, rounded down to two digits. It tells what the other tenants
	// hold, so it is 0 unless the tenant holds half of it and Limit does not stop it first. FairUsed is
	// the part of Used that counts against it. Take the pair with the largest ratio.
	FairLimit int64 `json:"fair_limit,omitempty"`
	FairUsed  int64 `json:"fair_limit_used,omitempty"`
	// Rejections counts since the broker started, and adds up. In observe mode it includes
	// what Limit would have rejected.
	Rejections int64 `json:"rejections"`
	// Rejecting is set if a request was rejected within the last minute. Any broker's counts.
	Rejecting bool `json:"rejecting,omitempty"`
}

// ShareGroupStatus counts the failed records of a share group by outcome, since its coordinator loaded it.
type ShareGroupStatus struct {
	Group    string `json:"group"`
	Written  int64  `json:"failed_written"`
	NoTarget int64  `json:"failed_no_target"`
	Dropped  int64  `json:"failed_dropped"`
}

// UserStatus counts the open connections of one user.
type UserStatus struct {
	User        string `json:"user"`
	Connections int    `json:"connections"` // adds up
}

// ApplicationStatus is the traffic of one user's clients whose IDs differ only in a pod
// suffix, a number or a UUID. User and Application identify it.
type ApplicationStatus struct {
	User string `json:"user"`
	// Application is a client ID, or a pattern with "*", such as checkout-*.
	Application string  `json:"application"`
	Clients     int     `json:"clients"`      // client IDs; one can use several brokers, so take the maximum
	Connections int     `json:"connections"`  // adds up
	ProduceRate float64 `json:"produce_rate"` // bytes per second; adds up
	FetchRate   float64 `json:"fetch_rate"`   // bytes per second; adds up
	// ClientID is the ID of the only client, if Application begins with "*". Any broker's counts.
	ClientID string `json:"client_id,omitempty"`
	// ThrottledShare is the part of the window, from 0 to 1, in which the most throttled client
	// was muted. Take the maximum, and the ThrottledBy that goes with it.
	ThrottledShare float64      `json:"throttled_share,omitempty"`
	ThrottledBy    *ThrottledBy `json:"throttled_by,omitempty"`
	// LastThrottledAt is when any limit last muted one of the clients. Take the latest.
	LastThrottledAt *time.Time `json:"last_throttled_at,omitempty"`
	// Waiting is the longest wait of any client for a turn. Take the one with the largest share.
	Waiting turns.Waiting `json:"waiting,omitzero"`
	// RejectedFor is the resource, such as storage, for which a request was rejected within
	// the last minute, or the error of another failed write, such as MESSAGE_TOO_LARGE. Any
	// broker's counts.
	RejectedFor string `json:"rejected_for,omitempty"`
}

// The values of ThrottledBy.Scope.
const (
	ScopeTenant = "tenant" // the tenant's own key
	ScopePool   = "pool"   // in a user's status: its pool
	ScopeQuota  = "quota"  // a client quota of the user or application
	ScopeBroker = "broker" // the tenant's share of the broker total
	ScopeTopic  = "topic"  // a topic rule of the policy file
)

// ThrottledBy is the limit that has muted an application longest. It does not name a topic
// rule, whose pattern can be another tenant's.
type ThrottledBy struct {
	Quota string  `json:"quota"` // produce, fetch, request or mutation
	Scope string  `json:"scope"`
	Limit float64 `json:"limit,omitempty"` // bytes per second; only for produce and fetch
	Level string  `json:"level,omitempty"` // for ScopeQuota: the kind of entity that has the quota
}

// LimitStatus is a limit on a byte rate of one of a user's applications.
type LimitStatus struct {
	ThrottledBy
	ClientID  string `json:"client_id,omitempty"` // or a prefix with "*", if a quota is only for that
	Observed  bool   `json:"observed,omitempty"`
	PerBroker bool   `json:"per_broker,omitempty"`

	EndsAt time.Time `json:"ends_at,omitzero"` // of an override that ends by itself
	Then   float64   `json:"then,omitempty"`   // the limit after EndsAt; 0 is none
}

// Encode returns s as JSON that fits into a Kafka string. It shortens long names, and omits
// as many users and applications from the ends of their lists as it must.
func (s Status) Encode() string {
	users := slices.Clone(s.Users)
	for i := range users {
		users[i].User = kafka.TruncateName(users[i].User)
	}
	applications := slices.Clone(s.Applications)
	for i := range applications {
		applications[i].User = kafka.TruncateName(applications[i].User)
		applications[i].Application = kafka.TruncateName(applications[i].Application)
	}
	s.User = kafka.TruncateName(s.User)
	s.Faults, _ = entriesWithin(s.Faults, maxStatusBytes/16)
	s.Limits, _ = entriesWithin(s.Limits, maxStatusBytes/4)
	s.Rates = append([]RateStatus{}, s.Rates...)
	for i, rate := range s.Rates {
		if h := rate.UsedMostBy; h != nil {
			s.Rates[i].UsedMostBy = &HeaviestApplication{kafka.TruncateName(h.User), kafka.TruncateName(h.Application), h.Rate}
		}
	}
	s.Resources = append([]ResourceStatus{}, s.Resources...)
	groups := slices.Clone(s.ShareGroups)
	for i := range groups {
		groups[i].Group = kafka.TruncateName(groups[i].Group)
	}
	s.ShareGroups, _ = entriesWithin(groups, maxStatusBytes/4)

	// The available bytes are measured with empty lists and the longest possible counts.
	frame := s
	frame.Users, frame.Applications = nil, nil
	frame.OmittedUsers, frame.OmittedApplications = math.MaxInt, math.MaxInt
	available := maxStatusBytes - len(statusJSON(frame))
	var used int
	s.Users, used = entriesWithin(users, available/3)
	s.Applications, _ = entriesWithin(applications, available-used)
	s.OmittedUsers += len(users) - len(s.Users)
	s.OmittedApplications += len(applications) - len(s.Applications)
	return string(statusJSON(s))
}

// entriesWithin returns the first entries whose JSON fits into limit bytes, and their size.
func entriesWithin[T any](entries []T, limit int) (kept []T, size int) {
	kept = []T{}
	for _, entry := range entries {
		next := size + len(statusJSON(entry)) + len(",")
		if next > limit {
			break
		}
		kept = append(kept, entry)
		size = next
	}
	return kept, size
}

func statusJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil { // a rate that is not finite
		return []byte("{}")
	}
	return text
}
