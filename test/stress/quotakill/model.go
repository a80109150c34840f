package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// model tracks the expected quotas of entities that a single client alters.
type model struct {
	entities []entity
	acked    map[entity]values
	pending  map[entity]values // values after the unacknowledged request
	ackCount int
}

func newModels() []*model {
	models := []*model{
		{entities: []entity{{user: "alice"}, {user: "bob"}, {user: defaultName}, {user: "ANONYMOUS"}}},
		{entities: []entity{{client: defaultName}, {client: "c1"}, {client: "quotakill"}}},
		{entities: []entity{{user: "alice", client: "c1"}, {user: "alice", client: defaultName}, {user: defaultName, client: "c1"}, {user: defaultName, client: defaultName}}},
		{entities: []entity{{ip: "127.0.0.1"}, {ip: "10.0.0.1"}, {ip: "::1"}, {ip: defaultName}}},
	}
	for _, m := range models {
		m.acked = map[entity]values{}
	}
	return models
}

// alter sends requests in a loop until the broker dies.
func (m *model) alter(ctx context.Context, address string, acks chan<- struct{}) error {
	client, err := connect(address)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		resp, err := client.SeedBrokers()[0].Request(ctx, m.request())
		if err != nil {
			return ctx.Err()
		}
		for _, e := range resp.(*kmsg.AlterClientQuotasResponse).Entries {
			if e.ErrorCode != 0 {
				return fmt.Errorf("alter: error %d for %+v", e.ErrorCode, e.Entity)
			}
		}
		maps.Copy(m.acked, m.pending)
		m.pending = nil
		m.ackCount++
		select {
		case acks <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// request builds a random change and records it as pending.
func (m *model) request() *kmsg.AlterClientQuotasRequest {
	request := kmsg.NewPtrAlterClientQuotasRequest()
	m.pending = map[entity]values{}
	for _, i := range rand.Perm(len(m.entities))[:1+rand.IntN(len(m.entities))] {
		e := m.entities[i]
		entry, changed := e.change(m.acked[e])
		request.Entries = append(request.Entries, entry)
		m.pending[e] = changed
	}
	return request
}

// tally counts acknowledged requests, and unacknowledged ones by outcome.
type tally struct{ acked, applied, dropped int }

func (t *tally) add(o tally) {
	t.acked, t.applied, t.dropped = t.acked+o.acked, t.applied+o.applied, t.dropped+o.dropped
}

func (t tally) String() string {
	return fmt.Sprintf("%d acknowledged changes recovered; unacknowledged: %d applied, %d dropped", t.acked, t.applied, t.dropped)
}

// verify compares the broker's quotas with the models and resolves pending requests.
func verify(models []*model, described map[entity]values) (tally, error) {
	var t tally
	known := 0
	for _, m := range models {
		t.acked, m.ackCount = t.acked+m.ackCount, 0
		changed := maps.Clone(m.acked)
		maps.Copy(changed, m.pending)
		switch {
		case m.matches(m.acked, described):
			if m.pending != nil && !m.matches(changed, described) {
				t.dropped++
			}
		case m.matches(changed, described):
			t.applied++
			m.acked = changed
		default:
			return t, fmt.Errorf("quota mismatch: got\n%v\nacknowledged\n%v\npending\n%v", m.owned(described), m.acked, m.pending)
		}
		m.pending = nil
		known += len(m.owned(described))
	}
	if known != len(described) {
		return t, fmt.Errorf("%d unexpected entities in %v", len(described)-known, described)
	}
	return t, nil
}

// owned filters described down to the model's entities.
func (m *model) owned(described map[entity]values) map[entity]values {
	found := map[entity]values{}
	for _, e := range m.entities {
		if v, ok := described[e]; ok {
			found[e] = v
		}
	}
	return found
}

// matches reports whether the model's entities have exactly the wanted values. An entity
// without values must be absent.
func (m *model) matches(want, described map[entity]values) bool {
	for _, e := range m.entities {
		got, ok := described[e]
		if ok != (len(want[e]) > 0) || !maps.Equal(got, want[e]) && len(want[e]) > 0 {
			return false
		}
	}
	return true
}
