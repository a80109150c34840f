package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

const statePrefix = "member/"

// DownMemory is how long an entry of State.Down counts. A broker may have been replaced by one with another ID.
const DownMemory = 24 * time.Hour

// State holds the brokers and owners at one revision. It is immutable, including
// everything it references.
type State struct {
	Revision kv.Revision
	Brokers  []*Broker // live brokers, sorted by ID
	Owners   map[cluster.LogID]*Owner
	// Leaderless has the time at which this process first saw each of Owners without a leader.
	Leaderless map[cluster.LogID]time.Time
	// Down has the time at which this process saw each broker go that was not leaving, until it returns.
	Down       map[kafka.BrokerID]time.Time
	Challenges []Challenge
}

// Broker returns the live broker with an ID, or nil.
func (s *State) Broker(id kafka.BrokerID) *Broker {
	if i, found := s.search(id); found {
		return s.Brokers[i]
	}
	return nil
}

// Registration returns the live broker with an incarnation, or nil.
func (s *State) Registration(incarnation string) *Broker {
	for _, b := range s.Brokers {
		if b.Incarnation == incarnation {
			return b
		}
	}
	return nil
}

func (s *State) search(id kafka.BrokerID) (int, bool) {
	return slices.BinarySearchFunc(s.Brokers, id, func(b *Broker, id kafka.BrokerID) int { return cmp.Compare(b.ID, id) })
}

// Controller returns the broker with the oldest registration, or nil if there is none.
func (s *State) Controller() *Broker {
	if len(s.Brokers) == 0 {
		return nil
	}
	return slices.MinFunc(s.Brokers, func(a, b *Broker) int { return cmp.Compare(a.Created, b.Created) })
}

// Holder returns the live incarnation that o names, or nil. o may be nil.
func (s *State) Holder(o *Owner) *Broker {
	if o == nil {
		return nil
	}
	if b := s.Broker(o.Broker); b != nil && b.Incarnation == o.Incarnation {
		return b
	}
	return nil
}

// Leader returns the live broker that has loaded a log, or NoBroker.
func (s *State) Leader(log cluster.LogID) kafka.BrokerID {
	if o := s.Owners[log]; s.Holder(o) != nil && o.Loaded {
		return o.Broker
	}
	return cluster.NoBroker
}

// Accepts reports whether a broker is live and not leaving.
func (s *State) Accepts(id kafka.BrokerID) bool {
	b := s.Broker(id)
	return b != nil && !b.Leaving
}

// Accepting returns the IDs of the brokers that accept logs, in order.
func (s *State) Accepting() []kafka.BrokerID {
	var ids []kafka.BrokerID
	for _, b := range s.Brokers {
		if !b.Leaving {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// ReadState returns the current state.
func ReadState(ctx context.Context, store kv.Store) (*State, error) {
	return readState(ctx, store, statePrefix)
}

func readState(ctx context.Context, store kv.Store, prefix string) (*State, error) {
	entries, revision, err := store.List(ctx, prefix)
	if err != nil {
		return nil, fmt.Errorf("list brokers and owners: %w", err)
	}
	s := &State{
		Revision: revision, Owners: make(map[cluster.LogID]*Owner, len(entries)),
		Leaderless: map[cluster.LogID]time.Time{}, Down: map[kafka.BrokerID]time.Time{},
	}
	for _, e := range entries {
		if err := s.apply(kv.Event{Entry: e}); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Follow passes the current state and then each new one to publish. It returns an
// error when the watch breaks or ctx is canceled. down continues the State.Down of an earlier call.
// A broker that went in between is not added, because it may have been stopped on purpose.
func Follow(ctx context.Context, store kv.Store, down map[kafka.BrokerID]time.Time, publish func(*State)) error {
	s, err := ReadState(ctx, store)
	if err != nil {
		return err
	}
	for id, since := range down {
		if s.Broker(id) == nil {
			s.Down[id] = since
		}
	}
	publish(s)
	for events, err := range store.Watch(ctx, statePrefix, s.Revision) {
		if err != nil {
			return fmt.Errorf("watch brokers and owners: %w", err)
		}
		s = &State{
			Revision: s.Revision, Brokers: slices.Clone(s.Brokers), Challenges: slices.Clone(s.Challenges),
			Owners: maps.Clone(s.Owners), Leaderless: maps.Clone(s.Leaderless), Down: maps.Clone(s.Down),
		}
		for _, e := range events {
			if err := s.apply(e); err != nil {
				return err
			}
		}
		publish(s)
	}
	return errors.New("the watch of brokers and owners ended")
}

// apply modifies a state that has not been published yet.
func (s *State) apply(e kv.Event) (err error) {
	s.Revision = max(s.Revision, e.Modified)
	switch {
	case strings.HasPrefix(e.Key, brokerPrefix):
		err = s.applyBroker(e)
		for log := range s.Owners {
			s.trackLeader(log)
		}
	case strings.HasPrefix(e.Key, ownerPrefix):
		err = s.applyOwner(e)
	case strings.HasPrefix(e.Key, challengePrefix):
		s.applyChallenge(e)
	}
	if err != nil {
		return fmt.Errorf("etcd key %q: %w", e.Key, err)
	}
	return nil
}

func (s *State) applyBroker(e kv.Event) error {
	if i := slices.IndexFunc(s.Brokers, func(b *Broker) bool { return b.key() == e.Key }); i >= 0 {
		if old := s.Brokers[i]; e.Deleted && !old.Leaving {
			maps.DeleteFunc(s.Down, func(_ kafka.BrokerID, since time.Time) bool { return time.Since(since) >= DownMemory })
			s.Down[old.ID] = time.Now()
		}
		s.Brokers = slices.Delete(s.Brokers, i, i+1)
	}
	if e.Deleted {
		return nil
	}
	b, err := decodeBroker(e.Entry)
	if err != nil {
		return err
	}
	delete(s.Down, b.ID)
	i, _ := s.search(b.ID)
	s.Brokers = slices.Insert(s.Brokers, i, b)
	return nil
}

func (s *State) applyOwner(e kv.Event) error {
	log, err := parseOwnerKey(e.Key)
	if err != nil {
		return err
	}
	if e.Deleted {
		delete(s.Owners, log)
		delete(s.Leaderless, log)
		return nil
	}
	s.Owners[log], err = decodeOwner(e.Entry)
	s.trackLeader(log)
	return err
}

func (s *State) trackLeader(log cluster.LogID) {
	if s.Leader(log) != cluster.NoBroker {
		delete(s.Leaderless, log)
	} else if s.Leaderless[log].IsZero() {
		s.Leaderless[log] = time.Now()
	}
}
