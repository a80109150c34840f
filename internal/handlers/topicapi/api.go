package topicapi

import "kaasd/internal/handlers/request"

// API serves the APIs that list and change topics.
type API struct {
	broker    *request.Broker
	deletions recentDeletions
	trims     trimLog
}

// New returns the handlers.
func New(b *request.Broker) *API {
	api := &API{broker: b, trims: trimLog{log: b.Audit, pending: map[trimSubject]trimSum{}}}
	b.Metadata.Subscribe(api.deletions.record)
	return api
}
