package produce

import (
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/request"
)

// API serves Produce. It is safe for concurrent use.
type API struct {
	broker        *request.Broker
	recompression *record.Budget
}

// New returns the API, with its budget for recompression.
func New(b *request.Broker) *API {
	return &API{broker: b, recompression: record.NewBudget(int(b.DecompressionBytes))}
}

// produceConn is what Produce remembers of a connection; see request.Session.State.
type produceConn struct {
	rejected rejectedBatches
	heldLogs heldLogs
}
