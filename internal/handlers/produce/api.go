package produce

import (
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/request"
)

// API serves Produce.
type API struct {
	broker        *request.Broker
	recompression *record.Budget
}

// New returns the handler.
func New(b *request.Broker) *API {
	return &API{broker: b, recompression: record.NewBudget(int(b.DecompressionBytes))}
}

// produceConn is what Produce remembers of a connection.
type produceConn struct {
	rejected rejectedBatches
	heldLogs heldLogs
}
