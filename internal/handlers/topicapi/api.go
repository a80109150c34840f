package topicapi

import "kaasd/internal/handlers/request"

// API serves Metadata and DeleteRecords, and creates the initial topics. It is safe for concurrent
// use.
type API struct {
	broker    *request.Broker
	deletions recentDeletions
	trims     trimLog
}

// New returns the API, which from then on follows the deletions of topics.
func New(b *request.Broker) *API {
	api := &API{broker: b, trims: trimLog{log: b.Audit, pending: map[trimSubject]trimSum{}}}
	b.Metadata.Subscribe(api.deletions.record)
	return api
}
