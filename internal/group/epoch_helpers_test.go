package group

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// testBed is a running coordinator with metadata. Its members join the group "g".
type testBed struct {
	*Coordinator
	t       *testing.T
	meta    *metadata.Store
	log     storage.Log
	options Options
	stop    func()
	created byte // number of topics so far
}

// newTestBed starts with the topic "b", which has two partitions. properties are pairs
// of a name and a value.
func newTestBed(t *testing.T, properties ...string) *testBed {
	static := map[string]string{"group.consumer.assignment.interval.ms": "0", "group.streams.assignment.interval.ms": "0", "group.streams.initial.rebalance.delay.ms": "0"}
	for pair := range slices.Chunk(properties, 2) {
		static[pair[0]] = pair[1]
	}
	config := LogConfig(storage.FlushInterval)
	meta, err := metadata.Open(t.Context(), newLog(t, config), metadata.Options{Properties: static}, zap.NewNop(), nil)
	b := &testBed{t: t, meta: meta, log: newLog(t, config), options: testOptions(), stop: func() {}}
	b.must(err)
	b.options.Metadata = meta.Image
	b.createTopic("b", 2)
	b.restart()
	return b
}

func (b *testBed) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *testBed) restart() {
	b.stop()
	b.Coordinator, b.stop = start(b.t, b.log, b.options)
}

func (b *testBed) change(c metadata.Change) {
	_, err := b.meta.Commit(b.t.Context(), c)
	b.must(err)
}

// createTopic creates or recreates a topic.
func (b *testBed) createTopic(name string, partitions int32) {
	b.deleteTopic(name)
	b.created++
	b.change(metadata.TopicCreated{Name: name, ID: kafka.TopicID{b.created}, Partitions: partitions})
}

func (b *testBed) deleteTopic(name string) {
	if t, ok := b.meta.Image().Topic(name); ok {
		b.change(metadata.TopicDeleted{ID: t.ID})
	}
}

func (b *testBed) wantGroup(groupType, state string, members int) {
	b.t.Helper()
	got := b.Statuses(func(kafka.TopicID, int32) (storage.Offsets, bool) { return storage.Offsets{}, false })
	if len(got) != 1 || got[0].Type != groupType || got[0].State != state || got[0].Members != members {
		b.t.Fatalf("got %+v, want a %s group that is %s with %d members", got, groupType, state, members)
	}
}

// testMember is a consumer, or a stream thread if it has a process.
type testMember struct {
	id, process, regex, zone string
	instance, assignor       *string
	topics                   []string
	offsets                  []message.StreamsTaskOffset
	epoch                    int32
	assigned, owned          epoch.Set
	quiet                    bool // omit the fields that have not changed
}

// send sends a heartbeat without applying the response.
func (b *testBed) send(m *testMember) (epoch.Result, error) {
	h := consumer.Heartbeat{MemberID: m.id, Epoch: m.epoch, InstanceID: m.instance, RebalanceMs: -1}
	if !m.quiet {
		h.Owned, h.RebalanceMs = append(epoch.Set{}, m.owned...), 60_000
		h.Names, h.Regex, h.Assignor = append([]string{}, m.topics...), &m.regex, m.assignor
	}
	if m.process == "" {
		if m.zone != "" {
			h.Rack = &m.zone
		}
		return b.ConsumerHeartbeat(b.t.Context(), time.Now(), "g", &h, func(string) bool { return true })
	}
	request := &streams.Heartbeat{Heartbeat: h.Heartbeat, Offsets: m.offsets}
	if m.epoch == epoch.JoinEpoch {
		topology, err := streams.NewTopology(message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{
			{SubtopologyID: "stateful", SourceTopics: []string{"in"}, StateChangelogTopics: []message.StreamsTopicInfo{{Name: "log"}}},
			{SubtopologyID: "stateless", SourceTopics: append([]string{"b"}, m.topics...)},
		}})
		b.must(err)
		request.Topology, request.Process, request.Tags = topology, &m.process, []message.StreamsKeyValue{{Key: "zone", Value: cmp.Or(m.zone, "none")}}
	}
	result, err := b.StreamsHeartbeat(b.t.Context(), time.Now(), "g", request)
	return result.Result, err
}

// receive applies a response. The member keeps using revoked units until it releases them.
func (m *testMember) receive(r epoch.Result) {
	m.epoch, m.quiet = r.Epoch, true
	if r.Assignment != nil {
		_, old := m.owned.Split(func(u epoch.Unit) bool { return r.Assignment.Contains(u.As(epoch.Active)) }) // not promoted
		m.assigned, m.owned = r.Assignment, epoch.NewSet(slices.Concat(old, r.Assignment))
	}
}

func (m *testMember) release() {
	m.owned, m.quiet = m.assigned, m.quiet && slices.Equal(m.owned, m.assigned)
}

// beat sends a heartbeat for each member and applies the response.
func (b *testBed) beat(members ...*testMember) {
	b.t.Helper()
	for _, m := range members {
		result, err := b.send(m)
		b.must(err)
		m.receive(result)
	}
}

// settle runs enough rounds to join, revoke, acknowledge and acquire.
func (b *testBed) settle(members ...*testMember) {
	b.t.Helper()
	for _, m := range slices.Repeat(members, 4) {
		b.beat(m)
		m.release()
	}
}

func (b *testBed) wantRejected(m *testMember, want kafka.Code) {
	b.t.Helper()
	_, err := b.send(m)
	wantCode(b.t, "heartbeat of "+m.id, err, want)
}

func (b *testBed) wantAssigned(m *testMember, want int) {
	b.t.Helper()
	if len(m.assigned) != want {
		b.t.Fatalf("%s has %v, want %d units", m.id, m.assigned, want)
	}
}

func subscriber(id string) *testMember { return &testMember{id: id, topics: []string{"b"}} }

func newStreamsBed(t *testing.T, statefulTasks int32, properties ...string) *testBed {
	b := newTestBed(t, append(properties, "group.streams.num.standby.replicas", "1")...)
	b.createTopic("in", statefulTasks)
	b.createTopic("log", statefulTasks)
	return b
}
