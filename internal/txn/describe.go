package txn

import (
	"slices"

	"kaasd/internal/kafka"
)

// Description is the state of a transactional ID.
type Description struct {
	ID        string
	Producer  kafka.Producer
	Status    Status
	TimeoutMs int32
	StartedAt int64 // of the latest transaction, in Unix ms; -1 if there is none
}

func (e *entry) describe() Description {
	return Description{ID: e.id, Producer: e.state.Producer, Status: e.status(), TimeoutMs: e.state.TimeoutMs, StartedAt: e.state.StartedAt}
}

// Describe returns the state of an ID and the participants that await a marker.
func (c *Coordinator) Describe(id string) (d Description, participants []Participant, err error) {
	if id == "" {
		return d, nil, errEmptyID
	}
	s := c.shard.Load()
	e := s.find(id, false)
	e.inspect(func() {
		d = e.describe()
		participants = append(targetsOf(e.undelivered()), e.participants.list...)
	})
	if err := s.waitAll(); err != nil {
		return Description{}, nil, err
	}
	if d.ID == "" {
		err = kafka.Errorf(kafka.TransactionalIDNotFound, "the transactional ID is unknown or has expired")
	}
	return d, participants, err
}

// Count returns the number of transactional IDs that begin with prefix.
func (c *Coordinator) Count(prefix string) int {
	s := c.shard.Load()
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.ids.Count(prefix)
}

// List returns the transactional IDs that begin with prefix, sorted.
func (c *Coordinator) List(prefix string) ([]Description, error) {
	s := c.shard.Load()
	var list []Description
	for _, e := range s.within(prefix) {
		e.inspect(func() { list = append(list, e.describe()) })
	}
	if err := s.waitAll(); err != nil {
		return nil, err
	}
	return list, nil
}

// IsStatusName reports whether Kafka has a transaction state of that name.
func IsStatusName(name string) bool {
	return slices.Contains(statusNames[:], name) || name == "Dead" || name == "PrepareEpochFence"
}
