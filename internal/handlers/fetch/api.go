package fetch

import (
	"context"
	"sync/atomic"

	"kaasd/internal/handlers/fetch/fetchsession"
	"kaasd/internal/handlers/request"
	"kaasd/internal/limit"
)

// API serves Fetch and ShareFetch.
type API struct {
	broker    *request.Broker
	Sessions  *fetchsession.Cache
	Slots     limit.Semaphore // separate, so that fetches do not queue behind admin requests
	TurnCount atomic.Int64    // see maxBrokerTurns
}

// New returns the handlers.
func New(b *request.Broker) *API {
	return &API{broker: b, Sessions: fetchsession.NewCache(b.Tenants, b.FetchSessionMemory), Slots: limit.NewCPUSemaphore()}
}

func (api *API) turnsOf(c *request.Call) *FetchTurns {
	t := c.State[FetchTurns]()
	t.InBroker = &api.TurnCount
	return t
}

// ExpireSessions ends abandoned fetch sessions until ctx is canceled.
func (api *API) ExpireSessions(ctx context.Context) error {
	api.Sessions.Run(ctx)
	return nil
}
