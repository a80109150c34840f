package fetch

import (
	"context"
	"sync/atomic"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/fetch/fetchsession"
	"kaasd/internal/handlers/request"
	"kaasd/internal/limit"
)

// API serves Fetch and ShareFetch. It is safe for concurrent use.
type API struct {
	broker    *request.Broker
	sessions  *fetchsession.Cache
	slots     limit.Semaphore // separate, so that fetches do not queue behind admin requests
	turnCount atomic.Int64    // see maxBrokerTurns

	positions spareSlices[fetchsession.Position]
	responses spareSlices[message.FetchResponsePartition]
}

// New returns the API, with an empty cache of fetch sessions.
func New(b *request.Broker) *API {
	return &API{broker: b, sessions: fetchsession.NewCache(b.Tenants, b.FetchSessionMemory), slots: limit.NewCPUSemaphore()}
}

// turnsOf returns the turns of the call's connection.
func (api *API) turnsOf(c *request.Call) *fetchTurns {
	t := c.State[fetchTurns]()
	t.inBroker = &api.turnCount
	return t
}

// ExpireSessions ends abandoned fetch sessions until ctx is canceled.
func (api *API) ExpireSessions(ctx context.Context) error {
	api.sessions.Run(ctx)
	return nil
}
