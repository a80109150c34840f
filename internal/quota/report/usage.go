package report

import (
	"strings"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
)

// UsageFilter selects and orders clients for Usage.
type UsageFilter struct {
	User, ClientID, Pool *string
	Throttled            bool   // only clients that are muted or were throttled within RateWindow
	Search               string // each word must occur in the user, client ID or pool
	Sort                 Order  // default ByRate
	Limit                int    // maximum number of clients; 0: all
}

// Usage is the traffic of clients, whether or not they have a quota.
type Usage struct {
	Summary UsageSummary  `json:"summary"`
	Clients []ClientUsage `json:"clients"`
	Other   ClientUsage   `json:"other"` // evicted clients, and matches beyond the limit
}

// UsageSummary covers all clients. Only Matched depends on the filter.
type UsageSummary struct {
	Clients          int     `json:"clients"`
	Matched          int     `json:"matched"`
	ThrottledClients int     `json:"throttled_clients"`
	Connections      int     `json:"connections"`
	ProduceRate      float64 `json:"produce_rate"`
	FetchRate        float64 `json:"fetch_rate"`
}

// ClientUsage is the usage of one user and client ID. Its Throttling covers quotas
// of every kind.
type ClientUsage struct {
	User        string  `json:"user"`
	ClientID    string  `json:"client_id"`
	Pool        string  `json:"pool,omitempty"`
	Exempt      bool    `json:"exempt,omitempty"`
	Connections int     `json:"connections"`
	Requests    int64   `json:"requests"`
	RequestRate float64 `json:"requests_per_second"`
	usage.Throttling
	LastThrottledBy string        `json:"last_throttled_by,omitempty"` // a Kind
	Produce         ClientTraffic `json:"produce"`
	Fetch           ClientTraffic `json:"fetch"`
}

// ClientTraffic is a client's usage in one direction.
type ClientTraffic struct {
	usage.Traffic
	// Limit is the limit that throttled the client within RateWindow, or else the most
	// utilized one. It is nil if none applies.
	Limit *AppliedLimit `json:"limit"`
}

// Matches reports whether c has the names and the search words of f.
func (f *UsageFilter) Matches(c *ClientUsage, words []string) bool {
	for _, word := range words {
		if !strings.Contains(c.User, word) && !strings.Contains(c.ClientID, word) && !strings.Contains(c.Pool, word) {
			return false
		}
	}
	return (f.User == nil || *f.User == c.User) &&
		(f.ClientID == nil || model.TruncateClientID(*f.ClientID) == c.ClientID) &&
		(f.Pool == nil || *f.Pool == c.Pool)
}

// Add counts a client.
func (s *UsageSummary) Add(c *ClientUsage, throttled bool) {
	s.Clients++
	s.Connections += c.Connections
	s.ProduceRate += c.Produce.Rate
	s.FetchRate += c.Fetch.Rate
	if throttled {
		s.ThrottledClients++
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
