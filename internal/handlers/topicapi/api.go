package topicapi

import "kaasd/internal/handlers/request"

// API serves the APIs that list and change topics.
type API struct {
	broker    *request.Broker
	deletions recentDeletions
	Trims     trimLog
}

// New returns the handlers.
func New(b *request.Broker) *API {
	api := &API{broker: b, Trims: trimLog{log: b.Audit, Pending: map[TrimSubject]trimSum{}}}
	b.Metadata.Subscribe(api.deletions.record)
	return api
}
