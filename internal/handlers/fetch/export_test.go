package fetch

import (
	"sync/atomic"
	"time"
	"unsafe"

	"kaasd/internal/handlers/fetch/fetchsession"
	"kaasd/internal/limit"
)

const (
	PartitionSize           = unsafe.Sizeof(fetchPartition{})
	TopicSize               = unsafe.Sizeof(fetchTopic{})
	WaitingTopicBytes       = waitingTopicBytes
	WaitingPartitionBytes   = waitingPartitionBytes
	MaxBrokerTurns          = maxBrokerTurns
	MaxTurns                = maxTurns
	OffsetsPartitionTimeout = offsetsPartitionTimeout
	OwnTurns                = ownTurns
	TurnsKept               = turnsKept
)

var TurnKeyOf = turnKeyOf

func (api *API) Sessions() *fetchsession.Cache { return api.sessions }
func (api *API) Slots() limit.Semaphore        { return api.slots }
func (api *API) SetSlots(s limit.Semaphore)    { api.slots = s }
func (api *API) TurnCount() int64              { return api.turnCount.Load() }

func NewTurns(inBroker *atomic.Int64) *fetchTurns { return &fetchTurns{inBroker: inBroker} }

func (t *fetchTurns) Active() bool                         { return t.active() }
func (t *fetchTurns) Len() int                             { return len(t.last) }
func (t *fetchTurns) MoveLast(k turnKey)                   { t.moveLast(k) }
func (t *fetchTurns) NoteResponse(cut bool, now time.Time) { t.noteResponse(cut, now) }
