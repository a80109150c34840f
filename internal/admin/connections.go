package admin

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// defaultConnectionLimit is the number of connections listed by default.
const defaultConnectionLimit = 1000

// Connections is the response of /v1/connections, oldest first.
type Connections struct {
	AsOf        time.Time    `json:"as_of"`
	Matched     int          `json:"matched"` // before the limit
	Connections []Connection `json:"connections"`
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

func (s *Server) connections(f report.StatusFilter, _ url.Values) any {
	matches := []Connection{}
	for _, c := range s.deps.Connections() {
		if (f.User == nil || *f.User == c.User) && (f.ClientID == nil || model.TruncateClientID(*f.ClientID) == c.ClientID) {
			matches = append(matches, c)
		}
	}
	slices.SortFunc(matches, func(a, b Connection) int { return cmp.Compare(a.ID, b.ID) })
	return Connections{time.Now().UTC(), len(matches), matches[:min(len(matches), cmp.Or(f.Limit, defaultConnectionLimit))]}
}
