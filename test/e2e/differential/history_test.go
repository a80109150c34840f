//go:build e2e

package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

// An action is a kind of step. Its run function takes all choices from session.rand.
type action struct {
	name   string
	family string // a history emphasizes some families and lacks others
	weight int
	guest  bool // may be sent from guestHost
	run    func(*session)
}

var actions = []*action{
	{"produce", "log", 24, true, (*session).produce},
	{"init producer", "log", 2, true, (*session).initProducer},
	{"fetch", "log", 8, true, (*session).fetch},
	{"list offsets", "log", 4, true, (*session).listOffsets},
	{"validate position", "log", 2, true, (*session).validatePosition},
	{"describe producers", "log", 2, true, (*session).describeProducers},

	{"produce in transaction", "transactions", 20, true, (*session).produceInTransaction},
	{"commit offset in transaction", "transactions", 5, true, (*session).commitInTransaction},
	{"end transaction", "transactions", 10, true, (*session).endTransaction},
	{"init transactions", "transactions", 3, true, (*session).initTransactions},
	{"time out transaction", "transactions", 1, false, (*session).timeOutTransaction},
	{"describe transaction", "transactions", 3, true, (*session).describeTransaction},

	{"delete records", "cleanup", 4, true, (*session).deleteRecords},
	{"expire records", "cleanup", 3, false, (*session).expireRecords},
	{"compact", "cleanup", 2, false, (*session).compact},

	{"recreate topic", "topics", 2, false, (*session).recreateTopic},
	{"delete topic", "topics", 1, true, (*session).deleteTopic},
	{"create topic", "topics", 3, false, (*session).createTopic},
	{"add partition", "topics", 1, true, (*session).addPartition},
	{"describe topic", "topics", 1, true, (*session).describeTopic},

	{"join group", "groups", 8, false, (*session).joinGroup},
	{"leave group", "groups", 4, false, (*session).leaveGroup},
	{"heartbeat", "groups", 2, false, (*session).heartbeat},
	{"commit offset", "groups", 10, true, (*session).commitOffset},
	{"fetch offsets", "groups", 4, true, (*session).fetchOffsets},
	{"delete offset", "groups", 2, true, (*session).deleteOffset},
	{"expire offset", "groups", 1, false, (*session).expireOffset},
	{"describe group", "groups", 2, true, (*session).describeGroup},
	{"delete group", "groups", 1, true, (*session).deleteGroup},

	{"consume shared", "share", 8, false, (*session).consumeShared},
	{"leave share group", "share", 2, false, (*session).leaveShareGroup},
	{"reset share offset", "share", 2, false, (*session).resetShareOffset},

	{"alter topic config", "admin", 4, true, (*session).alterTopicConfig},
	{"alter group config", "admin", 1, true, (*session).alterGroupConfig},
	{"alter quota", "admin", 2, false, (*session).alterQuota},

	{"create ACL", "ACLs", 6, false, (*session).createACL},
	{"delete ACLs", "ACLs", 1, false, (*session).deleteACLs},
}

// These actions have fixed places in a history. All histories of a run reach an
// interruption together; its run function is each session's last act before it.
var (
	setUp = &action{name: "set up", run: (*session).setUp}
	audit = &action{name: "audit", run: (*session).audit}

	restart = &action{name: "restart", run: func(s *session) { s.beforeStop(false) }}
	kill    = &action{name: "kill and restart", run: func(s *session) { s.beforeStop(true) }}
	// restartToExpire sets the shortest offset retention. Only awaitExpiry and audit may follow.
	restartToExpire = &action{name: "restart with offsets.retention.minutes=1", run: restart.run}
	awaitExpiry     = &action{name: "await offset retention", run: (*session).awaitOffsetRetention}
)

type step struct {
	*action
	seed  uint64
	guest bool
}

func (st step) interrupts() bool {
	return st.action == restart || st.action == kill || st.action == restartToExpire
}

type history struct {
	seed  uint64
	steps []step
}

// stepsPerPhase is the number of random steps between two interruptions.
const stepsPerPhase = 40

func generate(seed uint64, interruptions []*action) history {
	r := rand.New(rand.NewPCG(seed, 0))
	emphasis := map[string]int{"log": 1}
	var urn []*action
	for _, a := range actions {
		if _, ok := emphasis[a.family]; !ok {
			emphasis[a.family] = []int{0, 1, 1, 3}[r.IntN(4)]
		}
		urn = append(urn, slices.Repeat([]*action{a}, a.weight*emphasis[a.family])...)
	}

	h := history{seed: seed}
	add := func(actions ...*action) {
		for _, a := range actions {
			guest := a.guest && emphasis["ACLs"] > 0 && r.IntN(4) == 0
			h.steps = append(h.steps, step{a, r.Uint64(), guest})
		}
	}
	addPhase := func() {
		for range stepsPerPhase {
			add(urn[r.IntN(len(urn))])
		}
		add(audit)
	}
	add(setUp)
	addPhase()
	for _, interruption := range interruptions {
		if interruption == restartToExpire {
			add(interruption, awaitExpiry, audit)
			break
		}
		add(interruption, audit)
		addPhase()
	}
	return h
}

func (s *session) setUp() {
	s.setUpTopics()
	s.setUpProducers()
	s.setUpGroups()
}

// audit reads all state.
func (s *session) audit() {
	for _, t := range s.topics {
		s.nextPart()
		s.compareTopic(t)
		for _, p := range t.partitions[:t.count] {
			s.nextPart()
			s.auditPartition(p)
		}
	}
	for _, p := range s.producers[firstTransactional:] {
		s.nextPart()
		s.about(p.object())
		s.compareTransaction(p)
	}
	for _, g := range s.groups {
		s.nextPart()
		s.compareGroup(g)
		s.compareOffsets(g, false)
	}
	s.nextPart()
	s.compareGroup(s.shareGroup)
	s.compareGroupList()
	s.nextPart()
	s.compareACLs()
	s.compareQuotas()
}

// runs numbers the prefixes, so that a system can run a history again.
var runs atomic.Int64

// run runs histories that have the same interruptions side by side, and returns their
// transcripts. A neighbor runs other histories at the same time, with the same names.
func (sys *system) run(histories []history) ([][]observation, error) {
	var phases []func() *action
	var sessions, neighbors []*session
	for _, h := range histories {
		s := newSession(sys, fmt.Sprintf("h%05d-", runs.Add(1)))
		sessions = append(sessions, s)
		phases = append(phases, func() *action { return s.runPhase(h) })
		if sys.neighbor != nil {
			neighbor, other := newSession(sys.neighbor, s.prefix), neighborHistory(h)
			neighbors = append(neighbors, neighbor)
			phases = append(phases, func() *action { return neighbor.runPhase(other) })
		}
	}
	for {
		var next atomic.Pointer[action]
		_ = concurrently(phases, func(phase func() *action) error {
			next.Store(phase())
			return nil
		})
		if next.Load() == nil {
			break
		}
		if err := sys.interrupt(next.Load()); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", sys.name, next.Load().name, err)
		}
	}
	for i, s := range neighbors {
		if s.err != nil {
			return nil, fmt.Errorf("%s: the neighbor of SEED=%d could not continue: %w", sys.name, histories[i].seed, s.err)
		}
	}
	var transcripts [][]observation
	for _, s := range sessions {
		transcripts = append(transcripts, s.transcript)
	}
	return transcripts, nil
}

// runPhase runs steps up to the next interruption and returns it, or nil at the end.
func (s *session) runPhase(h history) *action {
	defer s.client.close()
	for s.step < len(h.steps) {
		st := h.steps[s.step]
		s.rand = rand.New(rand.NewPCG(st.seed, 0))
		s.request = ""
		s.part = 0
		s.nextPart()
		s.host = ownerHost
		if st.guest {
			s.host = guestHost
		}
		s.try(func() { st.run(s) })
		s.step++
		if st.interrupts() {
			return st.action
		}
	}
	return nil
}

func (sys *system) interrupt(how *action) error {
	if err := sys.stop(how == kill); err != nil {
		return err
	}
	if how == restartToExpire {
		return sys.start("offsets.retention.minutes=1")
	}
	return sys.start()
}
