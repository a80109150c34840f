package handlers

import (
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/fetchsession"
	"kaasd/internal/limit"
)

// Each type in this file holds the state that only one family of APIs uses.

type produceState struct {
	recompression *record.Budget
}

// produceConn is what Produce remembers of a connection.
type produceConn struct {
	rejected rejectedBatches
	heldLogs heldLogs
}

type fetchState struct {
	fetchSessions *fetchsession.Cache
	fetchSlots    limit.Semaphore // separate, so that fetches do not queue behind admin requests
	fetchTurns    atomic.Int64    // see maxBrokerTurns
}

func (h *fetchState) turnsOf(c *call) *fetchTurns {
	t := c.state[fetchTurns]()
	t.inBroker = &h.fetchTurns
	return t
}

type topicState struct {
	deletions recentDeletions
	trims     trimLog
}

type configState struct {
	groupConfigs                    groupConfigHoldings
	operatorPlanSlot, adminPlanSlot *semaphore.Weighted // see awaitPlanSlot
}

type accessState struct {
	replaced replacedPasswords
}

// state returns what one family of APIs remembers of the connection. Its End method, if it has
// one, is called when the connection has closed.
func (s *session) state[T any]() *T {
	for _, state := range s.states {
		if t, ok := state.(*T); ok {
			return t
		}
	}
	t := new(T)
	s.states = append(s.states, t)
	return t
}
