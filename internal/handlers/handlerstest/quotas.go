package handlerstest

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
)

// Entry builds an AlterClientQuotas entry. Components are written as "user=alice", or
// "user" for the default. An operation is a key followed by its value, or "-key" to
// remove it.
func Entry(components string, ops ...any) message.AlterClientQuotasEntry {
	var e message.AlterClientQuotasEntry
	for part := range strings.FieldsSeq(components) {
		kind, name, named := strings.Cut(part, "=")
		c := message.AlterClientQuotasEntity{EntityType: kind}
		if named {
			c.EntityName = &name
		}
		e.Entity = append(e.Entity, c)
	}
	for i := 0; i < len(ops); i++ {
		key := ops[i].(string)
		if name, removal := strings.CutPrefix(key, "-"); removal {
			e.Ops = append(e.Ops, message.AlterClientQuotasOp{Key: name, Remove: true, Value: math.NaN()})
			continue
		}
		i++
		e.Ops = append(e.Ops, message.AlterClientQuotasOp{Key: key, Value: ops[i].(float64)})
	}
	return e
}

// Alter sends AlterClientQuotas and returns the entity and error code of each result.
func Alter(c *Peer, validateOnly bool, entries ...message.AlterClientQuotasEntry) []string {
	c.T.Helper()
	var resp message.AlterClientQuotasResponse
	c.Get(kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: entries, ValidateOnly: validateOnly}, &resp)
	var lines []string
	for _, e := range resp.Entries {
		var parts []string
		for _, p := range e.Entity {
			parts = append(parts, p.EntityType+"="+Deref(p.EntityName))
		}
		lines = append(lines, strings.Join(parts, " ")+" "+fmt.Sprint(int16(e.ErrorCode)))
		if (e.ErrorMessage == nil) != (e.ErrorCode == 0) {
			c.T.Errorf("%v has the message %s", parts, Deref(e.ErrorMessage))
		}
	}
	if resp.ThrottleTimeMs != 0 {
		c.T.Errorf("a throttle of %d ms", resp.ThrottleTimeMs)
	}
	return lines
}

// Component parses a filter component: "user=alice", or "user:<match type>" with an
// optional "=name".
func Component(s string) message.DescribeClientQuotasComponent {
	if kind, match, ok := strings.Cut(s, ":"); ok {
		types := map[string]int8{"exact": 0, "default": 1, "any": 2, "seven": 7, "below": -1}
		match, name, named := strings.Cut(match, "=")
		c := message.DescribeClientQuotasComponent{EntityType: kind, MatchType: types[match]}
		if named {
			c.Match = &name
		}
		return c
	}
	kind, name, _ := strings.Cut(s, "=")
	return message.DescribeClientQuotasComponent{EntityType: kind, Match: &name}
}

// journal is an in-memory quota.Store that can be slow or fail.
type journal struct {
	enforcer *quota.Enforcer
	Stored   map[kafka.Entity]model.Limits
	expiring map[kafka.Entity][]model.Expiring
	Takes    time.Duration
	Fails    error
	Kept     [][]quota.Setting
}

// Update implements quota.Store.
func (j *journal) Update(_ context.Context, plan quota.Plan) error {
	settings := plan(j.setting)
	if len(settings) == 0 {
		return nil
	}
	time.Sleep(j.Takes)
	if j.Fails != nil {
		return j.Fails
	}
	for _, s := range settings {
		j.Stored[s.Entity], j.expiring[s.Entity] = s.Limits, s.Expiring
	}
	j.Kept = append(j.Kept, settings)
	j.enforcer.Apply(time.Now(), settings)
	return nil
}

// Try implements quota.Store.
func (j *journal) Try(_ context.Context, plan quota.Plan) error {
	plan(j.setting)
	return nil
}

// CheckExpiring implements quota.Store.
func (*journal) CheckExpiring(context.Context) error { return nil }

// IsController implements quota.Store.
func (*journal) IsController() bool { return true }

func (j *journal) setting(e kafka.Entity) quota.Setting {
	return quota.Setting{Entity: e, Limits: j.Stored[e], Expiring: j.expiring[e]}
}

func (r *Fixture) newQuotas(s Setup, log *zap.Logger) *quota.Enforcer {
	if s.Windows == nil {
		return quota.New(model.User(), quota.DefaultOptions(), log, r.Registry)
	}
	quotas := quota.New(model.Kafka(*s.Windows), quota.DefaultOptions(), log, r.Registry)
	r.Journal = journal{enforcer: quotas, Stored: map[kafka.Entity]model.Limits{}, expiring: map[kafka.Entity][]model.Expiring{}}
	quotas.SetStore(&r.Journal)
	return quotas
}

// WithKafkaModel selects the kafka quota model, with its default windows.
func WithKafkaModel(s *Setup) {
	w := model.DefaultWindows()
	s.Windows = &w
}

// Set alters quotas without sending a request.
func (r *Fixture) Set(entries ...message.AlterClientQuotasEntry) {
	r.T.Helper()
	alterations := make([]quota.Alteration, len(entries))
	for i, e := range entries {
		a := &alterations[i]
		for _, part := range e.Entity {
			a.Components = append(a.Components, model.Component{Type: part.EntityType, Name: part.EntityName})
		}
		for _, op := range e.Ops {
			a.Ops = append(a.Ops, model.Op{Key: op.Key, Value: op.Value, Remove: op.Remove})
		}
	}
	for _, result := range r.Quotas.Alter(r.T.Context(), time.Now(), alterations, false) {
		if result.Err != nil {
			r.T.Fatal(result.Err)
		}
	}
}

// Limit sets the byte rate quotas of the anonymous user. 0 means unlimited.
func (r *Fixture) Limit(produce, fetch float64) {
	limits := model.Limits{}
	if produce > 0 {
		limits[kafka.ProducerByteRate] = produce
	}
	if fetch > 0 {
		limits[kafka.ConsumerByteRate] = fetch
	}
	r.Quotas.SetCredentials(map[string]model.Limits{kafka.Anonymous.Name: limits}, nil)
}

// FloodPool has the clients with the ID "flood".
func FloodPool(limits tenant.Limits) *policy.Policy {
	pool := policy.Pool{Limits: limits}
	pool.Name, pool.Weight = "p", 1
	pool.Selector = policy.Selector{ClientIDs: []policy.Pattern{"flood"}}
	return &policy.Policy{Pools: []policy.Pool{pool}}
}

// ConnectWithID opens an anonymous connection with a client ID.
func (r *Fixture) ConnectWithID(clientID string) *Peer {
	p := r.Connect(PlainListener)
	p.ClientID = clientID
	return p
}

// SitOut waits for a mute as the server does.
func SitOut(m server.Mute) {
	if m == nil {
		return
	}
	defer m.Done()
	for left := m.Remaining(time.Now()); left > 0; left = m.Remaining(time.Now()) {
		select {
		case <-time.After(left):
		case <-m.Changed():
		}
	}
}

// Admit calls Admit for a request and returns the duration of the mute, which it then
// ends.
func (p *Peer) Admit(key kafka.APIKey, version int16, req codec.Message) (frame []byte, held time.Duration) {
	p.T.Helper()
	frame = p.Frame(key, version, req)
	mute, err := p.Session.Admit(len(frame), Head(frame))
	if err != nil {
		p.T.Fatal(err)
	}
	if mute == nil {
		return frame, 0
	}
	defer mute.Done()
	return frame, mute.Remaining(time.Now())
}

// The quota entities of the fixture's default connections.
const (
	TheUser   = "user=ANONYMOUS"
	TheClient = "client-id=tester"
	ThePair   = "user=ANONYMOUS client-id=tester"
)

// WaitOut blocks for the duration of a mute, as the server does.
func WaitOut(m server.Mute) {
	defer m.Done()
	for {
		changed := m.Changed()
		left := m.Remaining(time.Now())
		if left <= 0 {
			return
		}
		select {
		case <-time.After(left):
		case <-changed:
		}
	}
}

// ForEachModel runs f in virtual time under both quota models, with one topic. window is
// the model's burst in seconds.
func ForEachModel(t *testing.T, f func(t *testing.T, r *Fixture, id kafka.TopicID, window float64)) {
	t.Helper()
	for _, m := range []struct {
		name   string
		opts   func(*Setup)
		window float64
	}{{"user", func(*Setup) {}, 1}, {"kafka", WithKafkaModel, 10}} {
		t.Run(m.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t, m.opts)
				f(t, r, r.Topic("orders", 2).ID, m.window)
			})
		})
	}
}

// ThrottleFor returns the throttle for a debt of bytes, exactly and as throttle_time_ms.
func ThrottleFor(bytes, rate float64) (time.Duration, int32) {
	exact := time.Duration(bytes / rate * float64(time.Second))
	return exact, int32(math.Ceil(bytes/rate*1000 - 1e-6))
}
