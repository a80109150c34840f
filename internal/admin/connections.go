package admin

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// Connections is the response of /v1/connections, oldest first.
type Connections struct {
	AsOf        time.Time    `json:"as_of"`
	Matched     int          `json:"matched"` // before the limit
	Connections []Connection `json:"connections"`
	Brokers     *Coverage    `json:"brokers,omitempty"`
}

// Connection is an open Kafka connection.
type Connection struct {
	ID              uint64    `json:"id"`
	Listener        string    `json:"listener"`
	Peer            string    `json:"peer"`
	User            string    `json:"user"` // empty before authentication
	ClientID        string    `json:"client_id"`
	SoftwareName    string    `json:"software_name"`
	SoftwareVersion string    `json:"software_version"`
	Since           time.Time `json:"since"`
	BytesIn         int64     `json:"bytes_in"`
	BytesOut        int64     `json:"bytes_out"`
	MutedUntil      time.Time `json:"muted_until,omitzero"`
}

func (s *Server) connectionsView() view[Connections] {
	return listing(s.connections, func(parts []Connections, f report.StatusFilter, c *Coverage) Connections {
		merged := Connections{AsOf: parts[0].AsOf, Connections: []Connection{}, Brokers: c}
		for _, part := range parts {
			merged.Matched += part.Matched
			merged.Connections = append(merged.Connections, part.Connections...)
		}
		slices.SortStableFunc(merged.Connections, func(a, b Connection) int { return a.Since.Compare(b.Since) })
		merged.Connections = merged.Connections[:min(len(merged.Connections), f.Limit)]
		return merged
	}, "user", "client_id", "limit")
}

func (s *Server) connections(f report.StatusFilter) Connections {
	matches := []Connection{}
	for _, c := range s.deps.Connections() {
		if (f.User == nil || *f.User == c.User) && (f.ClientID == nil || model.TruncateClientID(*f.ClientID) == c.ClientID) {
			matches = append(matches, c)
		}
	}
	slices.SortFunc(matches, func(a, b Connection) int { return cmp.Compare(a.ID, b.ID) })
	return Connections{AsOf: time.Now().UTC(), Matched: len(matches), Connections: first(matches, f.Limit)}
}
