package report

import (
	"strings"

	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
)

// UsageFilter selects and orders clients for Usage.
type UsageFilter struct {
	User, ClientID, Application, Pool *string

	Throttled bool   // only rows that are muted or were throttled within RateWindow
	Rejected  bool   // only clients that were rejected within usage.RejectionWindow
	Waiting   bool   // only clients that wait for a saturated resource
	Search    string // each word must occur in the user, client ID or pool
	Group     Grouping
	Sort      Order // default ByRate
	Limit     int   // maximum number of rows; 0: all
	ForMerge  bool  // set the hashes that MergeUsage needs
}

// MergedRows is the least number of rows that each broker contributes to a merged view.
const MergedRows = 500

// ForBrokers returns the filter whose results MergeUsage turns into those of f.
func (f UsageFilter) ForBrokers() UsageFilter {
	if f.Throttled { // a client's traffic on the brokers that do not throttle it counts too
		f.Throttled, f.Sort = false, ByThrottle
	}
	if f.Limit > 0 {
		f.Limit = max(f.Limit, MergedRows)
	}
	f.ForMerge = true
	return f
}

// Usage is the traffic of clients, whether or not they have a quota.
type Usage struct {
	Summary UsageSummary  `json:"summary"`
	Clients []ClientUsage `json:"clients"`
	Other   ClientUsage   `json:"other"` // evicted clients, and matches beyond the limit
}

// UsageSummary covers all clients. Only Matched, which counts rows, depends on the filter.
type UsageSummary struct {
	Clients          int     `json:"clients"`
	Matched          int     `json:"matched"`
	ThrottledClients int     `json:"throttled_clients"`
	RejectedClients  int     `json:"rejected_clients"`
	Connections      int     `json:"connections"`
	ProduceRate      float64 `json:"produce_rate"`
	FetchRate        float64 `json:"fetch_rate"`

	// Only between brokers, which count a client of several of them once.
	Hashes          []uint64 `json:"hashes,omitempty"`
	ThrottledHashes []uint64 `json:"throttled_hashes,omitempty"`
	RejectedHashes  []uint64 `json:"rejected_hashes,omitempty"`
}

// ClientUsage is the usage of one user and client ID, or of a group of them. Its Throttling
// covers quotas of every kind. The names and limits of a group are those of the client that
// is throttled most, or else the busiest.
type ClientUsage struct {
	User        string  `json:"user"`
	ClientID    string  `json:"client_id"`
	Application string  `json:"application"`
	Clients     int     `json:"clients"`          // in this row
	Pool        string  `json:"pool,omitempty"`   // empty if the clients' pools differ
	Stored      bool    `json:"stored,omitempty"` // Pool is a stored tenant
	Exempt      bool    `json:"exempt,omitempty"`
	Connections int     `json:"connections"`
	Requests    int64   `json:"requests"`
	RequestRate float64 `json:"requests_per_second"`
	usage.Throttling
	Throttled       bool          `json:"throttled"` // muted, or throttled within RateWindow
	ThrottledBy     *Cause        `json:"throttled_by,omitempty"`
	LastThrottledBy string        `json:"last_throttled_by,omitempty"` // a Kind
	Produce         ClientTraffic `json:"produce"`
	Fetch           ClientTraffic `json:"fetch"`
	// Waiting is the longest wait of any of the clients for a turn, which is no throttle.
	Waiting turns.Waiting `json:"waiting,omitzero"`
	// Rejected is the latest rejection of any of the clients within usage.RejectionWindow.
	Rejected *usage.Rejection `json:"rejected,omitempty"`

	Hashes []uint64 `json:"hashes,omitempty"` // of the clients; only between brokers
}

// Cause is the limit that has muted a client longest within RateWindow.
type Cause struct {
	Quota string `json:"quota"` // a Kind
	Scope string `json:"scope"`
	Name  string `json:"name,omitempty"` // of the pool or topic rule
}

// ClientTraffic is a client's usage in one direction.
type ClientTraffic struct {
	usage.Traffic
	// Limit is the limit that muted the client longest within RateWindow, or else the most
	// utilized of the enforced ones, or else Observed. It is nil if none applies.
	Limit *AppliedLimit `json:"limit"`
	// Observed is the most utilized of the limits in observe mode.
	Observed *AppliedLimit `json:"observed,omitempty"`
}

// matches reports whether c has the names and the search words of f.
func (f *UsageFilter) matches(c *ClientUsage) bool {
	for word := range strings.FieldsSeq(f.Search) {
		word = strings.TrimSuffix(word, "*") // as in the name of an application
		if !strings.Contains(c.User, word) && !strings.Contains(c.ClientID, word) && !strings.Contains(c.Pool, word) {
			return false
		}
	}
	return (!f.Rejected || c.Rejected != nil) &&
		(!f.Waiting || c.Waiting.Share > 0) &&
		(f.User == nil || *f.User == c.User) &&
		(f.ClientID == nil || model.TruncateClientID(*f.ClientID) == c.ClientID) &&
		(f.Application == nil || *f.Application == c.Application) &&
		(f.Pool == nil || *f.Pool == c.Pool)
}

func (s *UsageSummary) add(c *ClientUsage) {
	s.Clients++
	s.Connections += c.Connections
	s.ProduceRate += c.Produce.Rate
	s.FetchRate += c.Fetch.Rate
	if c.Throttled {
		s.ThrottledClients++
	}
	if c.Rejected != nil {
		s.RejectedClients++
	}
}

// Add adds the counts and rates of another client.
func (c *ClientUsage) Add(o ClientUsage) {
	c.Connections += o.Connections
	c.Requests += o.Requests
	c.RequestRate += o.RequestRate
	c.ThrottledRequests += o.ThrottledRequests
	c.MutedConnections += o.MutedConnections
	c.Produce.Add(o.Produce.Traffic)
	c.Fetch.Add(o.Fetch.Traffic)
}
