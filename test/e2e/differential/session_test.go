//go:build e2e

package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An observation is one normalized response.
type observation struct {
	step    int    // index in the history
	part    int    // of the step; see nextPart
	api     string // or the name of a result that takes several requests
	request string // for the reader
	fields  fields
	implied fields // what the history implies for the fields in which kaasd may differ
	facts   []fact
	objects []object // whose state the request reads or changes
	deleted object   // the topic that the request has deleted, if any

	committed int64 // the offset in a commit request
}

// An object is a part of a system's state that can diverge by itself.
type object struct {
	kind objectKind
	name string
}

type objectKind string

const (
	topicObject    objectKind = "topic"    // its logs, configs and share-group state, but not its partition count
	producerObject objectKind = "producer" // its identity, sequences and transaction
	groupObject    objectKind = "group"    // its members and offsets
)

func (t *topic) object() object    { return object{topicObject, t.name} }
func (g *group) object() object    { return object{groupObject, g.name} }
func (p *producer) object() object { return object{producerObject, p.name} }

func (o observation) String() string { return fmt.Sprintf("%s %s -> %s", o.api, o.request, o.fields) }

// A session runs one history on one system.
type session struct {
	system *system
	client *client
	prefix string            // of every topic, group and other name
	names  map[any]string    // replace the producer, topic and member IDs that the system chose
	epochs map[int64][]int16 // that each producer ID has had

	topics     []*topic
	producers  []*producer
	groups     []*group
	shareGroup *group
	restarted  bool
	crashed    bool // one of the restarts followed a kill

	// These describe the current step.
	step    int
	part    int
	rand    *rand.Rand
	host    string
	request string
	facts   []fact
	objects []object

	transcript []observation
	err        error // why the session could not continue
}

func newSession(sys *system, prefix string) *session {
	s := &session{
		system: sys, client: newClient(sys.addresses, sys.tenant), prefix: prefix, host: ownerHost,
		names: map[any]string{}, epochs: map[int64][]int16{},
	}
	s.names[s.guestPrincipal()] = anonymous
	return s
}

// abort is the panic that ends a session.
type abort struct{ error }

// try calls f unless the session has ended.
func (s *session) try(f func()) {
	if s.err != nil {
		return
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case abort:
			s.err = r.error
			s.record(aborted, fields{"Cause": r.Error()})
		default:
			panic(r)
		}
	}()
	f()
}

// aborted is the api of the last observation of a session that could not continue.
const aborted = "(aborted)"

func (s *session) check(err error) {
	if err != nil {
		panic(abort{err})
	}
}

func (s *session) await(what string, done func() bool) {
	if !poll(patience, done) {
		s.check(fmt.Errorf("timed out waiting for %s", what))
	}
}

// describe sets the text that a printed history shows for the next observations.
func (s *session) describe(format string, args ...any) {
	s.request = strings.ReplaceAll(fmt.Sprintf(format, args...), s.prefix, "")
	if s.host == guestHost {
		s.request += ", as guest"
	}
}

// note attaches a fact to the remaining observations of the step, if it holds.
func (s *session) note(f fact, holds bool) {
	if holds {
		s.facts = append(s.facts, f)
	}
}

// about sets the objects of the next observations.
func (s *session) about(objects ...object) {
	s.objects = nil
	for _, o := range objects {
		s.objects = append(s.objects, object{o.kind, strings.TrimPrefix(o.name, s.prefix)})
	}
}

// nextPart begins an independent part of a step, without facts or objects. If the systems
// got different numbers of requests in one part, the comparison resumes at the next.
func (s *session) nextPart() {
	s.part++
	s.facts = nil
	s.objects = nil
}

func (s *session) record(api string, f fields) {
	facts := slices.Clone(s.facts)
	if s.restarted {
		facts = append(facts, restarted)
	}
	if s.crashed {
		facts = append(facts, crashed)
	}
	if s.inNamespace() {
		facts = append(facts, inNamespace)
	}
	s.transcript = append(s.transcript, observation{
		step: s.step, part: s.part, api: api, request: s.request, fields: f, facts: facts, objects: s.objects,
	})
}

// latest returns the observation that was recorded last.
func (s *session) latest() *observation { return &s.transcript[len(s.transcript)-1] }

// imply states what the history implies for fields of the latest observation.
func (s *session) imply(f fields) { s.latest().implied = f }

// observe records a response without the omitted fields, and reports whether it is free
// of errors.
func (s *session) observe(resp kmsg.Response, omit ...string) bool {
	s.record(kmsg.NameForKey(resp.Key()), s.normalize(resp, omit...))
	return errorCode(resp) == 0
}

// send sends a request from the step's host.
func (s *session) send(to route, req kmsg.Request) kmsg.Response {
	resp, err := s.client.do(s.host, to, req)
	s.check(err)
	return resp
}

// compare sends a request and observes the response.
func (s *session) compare(to route, req kmsg.Request, omit ...string) bool {
	return s.observe(s.send(to, req), omit...)
}

// probe sends a request that ACLs do not affect.
func (s *session) probe(to route, req kmsg.Request) kmsg.Response {
	resp, err := s.client.do(ownerHost, to, req)
	s.check(err)
	return resp
}

// must is probe for a request that has to succeed.
func (s *session) must(to route, req kmsg.Request) kmsg.Response {
	return s.succeeded(s.probe(to, req))
}

// operate is must for a cluster-wide call.
func (s *session) operate(to route, req kmsg.Request) kmsg.Response {
	resp, err := s.client.do(operatorHost, to, req)
	s.check(err)
	return s.succeeded(resp)
}

func (s *session) succeeded(resp kmsg.Response) kmsg.Response {
	if err := kerr.ErrorForCode(errorCode(resp)); err != nil {
		s.check(fmt.Errorf("%s: %w", kmsg.NameForKey(resp.Key()), err))
	}
	return resp
}

// awaitMetadata waits until every broker has applied all earlier metadata changes. A Kafka
// broker describes a change before it has applied it, but applies changes in order. So
// this waits for two more changes to be described. Concurrent sessions share them.
func (s *session) awaitMetadata() {
	b := &s.system.barrier
	target := b.started.Load() + 2
	for b.finished.Load() < target {
		s.advanceBarrier(target)
	}
}

// A barrier numbers the changes of awaitMetadata.
type barrier struct {
	running           sync.Mutex
	started, finished atomic.Int64
}

func (s *session) advanceBarrier(target int64) {
	b := &s.system.barrier
	b.running.Lock()
	defer b.running.Unlock()
	if b.finished.Load() >= target {
		return
	}
	n := b.started.Add(1)
	entity := quotaEntity{"client-id": "barrier" + string(s.system.tenant)}
	s.operate(anyBroker, entity.alterRequest(kmsg.AlterClientQuotasRequestEntryOp{Key: "producer_byte_rate", Value: float64(n)}))
	for _, address := range s.system.addresses {
		s.await("a metadata change", func() bool {
			resp := s.operate(route{address: address}, entity.describeRequest(true)).(*kmsg.DescribeClientQuotasResponse)
			return len(resp.Entries) == 1 && resp.Entries[0].Values[0].Value == float64(n)
		})
	}
	b.finished.Store(n)
}

func (s *session) chance(percent int) bool { return s.rand.IntN(100) < percent }

func pick[T any](s *session, choices ...T) T { return choices[s.rand.IntN(len(choices))] }

// pickSkewed prefers the first choices, so that steps often meet at the same object.
func pickSkewed[T any](s *session, choices ...T) T {
	return choices[min(s.rand.IntN(len(choices)), s.rand.IntN(len(choices)))]
}
