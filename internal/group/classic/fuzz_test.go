package classic

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// simulation applies arbitrary events to a group and tracks its waiting requests.
type simulation struct {
	t      *testing.T
	g      *Group
	now    time.Time
	ids    int
	joins  map[*Future[JoinResult]]string
	syncs  map[*Future[SyncResult]]string
	known  []string // member IDs returned so far
	pauses []pausedMember
}

// pausedMember is a member and its ID at the time of a pause.
type pausedMember struct {
	member *member
	id     string
}

func newSimulation(t *testing.T, o *Options) *simulation {
	r := &simulation{t: t, now: epoch, joins: map[*Future[JoinResult]]string{}, syncs: map[*Future[SyncResult]]string{}}
	r.g = New(o, func() string { r.ids++; return fmt.Sprint(r.ids) }, r.now)
	return r
}

// FuzzGroup checks the invariants after every event, and that every request eventually
// gets a result.
func FuzzGroup(f *testing.F) {
	for seed := range uint64(20) {
		b := make([]byte, 300)
		r := rand.New(rand.NewPCG(seed, 1))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		o := defaultOptions
		o.MaxSize = 4
		if len(script) > 0 && script[0]%2 == 0 {
			o.InitialDelay = 0
		}
		r := newSimulation(t, &o)
		script = script[:min(len(script), 600)]
		for len(script) >= 3 {
			r.step(script[0], script[1], script[2])
			script = script[3:]
			r.check()
		}
		for len(r.pauses) > 0 {
			r.resume(0)
			r.check()
		}
		for range 100 {
			r.advance(10 * time.Minute)
		}
		if len(r.joins)+len(r.syncs) > 0 || len(r.g.ordered)+len(r.g.pending) > 0 || !r.g.nextDeadline.IsZero() {
			t.Fatalf("after all timeouts got %d joins, %d syncs, %d members and deadline %v, want none", len(r.joins), len(r.syncs), len(r.g.ordered), r.g.nextDeadline)
		}
	})
}

// step applies the event op to the member selected by target.
func (r *simulation) step(op, target, arg byte) {
	id := "nobody"
	if len(r.known) > 0 {
		id = r.known[int(target)%len(r.known)]
	}
	instance := []string{"", "", "i", "j"}[target%4]
	generation := r.g.generation - int32(arg%8/7)
	switch op % 12 {
	case 0, 1:
		r.join(&JoinRequest{InstanceID: instance, RequireMemberID: arg%2 == 0, CanSkipAssignment: arg%3 == 0}, arg)
	case 2, 3:
		r.join(&JoinRequest{MemberID: id, InstanceID: r.instanceOf(id)}, arg)
	case 4, 5:
		f := r.g.Sync(r.now, &SyncRequest{MemberID: id, InstanceID: r.instanceOf(id), Generation: generation, Assignments: map[string][]byte{id: {arg}}})
		r.syncs[f] = id
	case 6:
		_ = r.g.Heartbeat(r.now, &HeartbeatRequest{MemberID: id, InstanceID: r.instanceOf(id), Generation: generation})
	case 7:
		r.g.Leave(r.now, []LeavingMember{{MemberID: id}, {InstanceID: instance}}[:1+arg%2])
	case 8:
		_ = r.g.AdmitCommit(r.now, id, "", generation)
	case 9:
		r.advance(time.Duration(arg) * 100 * time.Millisecond)
	case 10:
		if m, ok := r.g.members[id]; ok {
			r.g.PauseSession(r.now, id)
			r.pauses = append(r.pauses, pausedMember{m, id})
		}
	case 11:
		r.resume(int(arg))
	}
	r.collect()
}

// resume ends one of the pauses.
func (r *simulation) resume(which int) {
	if len(r.pauses) == 0 {
		return
	}
	which %= len(r.pauses)
	r.g.ResumeSession(r.now, r.pauses[which].id)
	r.pauses = slices.Delete(r.pauses, which, which+1)
}

func (r *simulation) instanceOf(id string) string {
	if m, ok := r.g.members[id]; ok {
		return m.instance
	}
	return ""
}

func (r *simulation) join(j *JoinRequest, arg byte) {
	j.ClientID, j.ProtocolType = "c", "consumer"
	j.SessionTimeout = 6*time.Second + time.Duration(arg)*20*time.Millisecond
	j.RebalanceTimeout = time.Duration(arg%50) * 200 * time.Millisecond
	for i, name := range []string{"a", "b", "c"} {
		if arg>>i%2 == 1 {
			j.Protocols = append(j.Protocols, Protocol{Name: name, Metadata: []byte{arg % 4}})
		}
	}
	if err := r.g.opts.CheckJoin(j); err != nil {
		return
	}
	r.joins[r.g.Join(r.now, j)] = j.MemberID
}

// advance moves the clock and calls Expire at each deadline.
func (r *simulation) advance(d time.Duration) {
	end := r.now.Add(d)
	for n := 0; !r.g.nextDeadline.IsZero() && !r.g.nextDeadline.After(end); n++ {
		if n > 10000 {
			r.t.Fatal("NextDeadline does not advance")
		}
		if r.g.nextDeadline.After(r.now) {
			r.now = r.g.nextDeadline
		}
		r.g.Expire(r.now)
		r.collect()
		r.check()
	}
	r.now = end
}

func (r *simulation) collect() {
	for f := range r.joins {
		select {
		case <-f.Done():
			delete(r.joins, f)
			if id := f.Value().MemberID; id != "" {
				r.known = append(r.known, id)
			}
		default:
		}
	}
	for f := range r.syncs {
		select {
		case <-f.Done():
			delete(r.syncs, f)
		default:
		}
	}
}

// check verifies the group's invariants.
func (r *simulation) check() {
	g := r.g
	must := func(ok bool, format string, args ...any) {
		if !ok {
			r.t.Fatalf("%s, generation %d, %d members: "+format, append([]any{g.state, g.generation, len(g.ordered)}, args...)...)
		}
	}
	joining, syncing := 0, 0
	for _, m := range g.ordered {
		must(g.members[m.id] == m && (m.instance == "" || g.instances[m.instance] == m), "%s is missing from an index", m.id)
		if m.joining != nil {
			joining++
		}
		if m.syncing != nil {
			syncing++
		}
		must(m.joining == nil || r.joins[m.joining] != "" || hasKey(r.joins, m.joining), "%s holds a resolved future", m.id)
	}
	must(len(g.members) == len(g.ordered), "%d members in the ID index", len(g.members))
	must(joining == len(r.joins), "%d joins wait, %d members have one", len(r.joins), joining)
	must(syncing == len(r.syncs), "%d syncs wait, %d members have one", len(r.syncs), syncing)
	must(joining == 0 || g.state == PreparingRebalance, "a join waits outside PreparingRebalance")
	must(syncing == 0 || g.state == CompletingRebalance, "a sync waits outside CompletingRebalance")
	must((g.state == Empty) == (len(g.ordered) == 0) || g.state == PreparingRebalance, "the state does not match the member count")
	_, led := g.members[g.leader]
	must(led || len(g.ordered) == 0, "leader %q is not a member", g.leader)
	must(g.state != Stable || g.allSupport(g.protocol), "not all members support %q", g.protocol)
	known := map[string]int{}
	for _, m := range g.ordered {
		pauses := 0
		for _, h := range r.pauses {
			if h.member == m && h.id == m.id {
				pauses++
			}
		}
		must(m.pauses == pauses, "%s: want %d pauses, got %d", m.id, pauses, m.pauses)
		for _, p := range m.protocols {
			known[p.Name]++
		}
	}
	must(maps.Equal(known, g.support), "want protocol counts %v, got %v", known, g.support)
	must(g.Size() == recount(g), "got size %d, want %d", g.Size(), recount(g))
	must(g.state != Stable || assignedBytes(g) <= g.assignmentBytes, "%d bytes are assigned, but only %d are counted", assignedBytes(g), g.assignmentBytes)
	saved, restored := g.Snapshot(), New(g.opts, nil, r.now)
	restored.Restore(&saved, r.now)
	must(restored.Size() == recount(restored), "got size %d after Restore, want %d", restored.Size(), recount(restored))
	scheduled := g.nextDeadline
	g.reschedule()
	must(g.nextDeadline.IsZero() || !scheduled.IsZero() && !scheduled.After(g.nextDeadline), "got NextDeadline %v, want at most %v", scheduled, g.nextDeadline)
	g.nextDeadline = scheduled
}

func hasKey[K comparable, V any](m map[K]V, k K) bool {
	_, ok := m[k]
	return ok
}

// recount computes Group.Size from scratch.
func recount(g *Group) (bytes int64) {
	if len(g.ordered)+len(g.pending) == 0 {
		return 0
	}
	for id := range g.pending {
		bytes += pendingOverhead + int64(len(id))
	}
	for _, m := range g.ordered {
		bytes += memberOverhead + int64(len(m.id+m.instance+m.clientID+g.protocolType))
		for _, p := range m.protocols {
			bytes += protocolOverhead + int64(len(p.Name)+len(p.Metadata))
		}
	}
	return bytes + g.assignmentBytes
}

func assignedBytes(g *Group) (bytes int64) {
	for _, m := range g.ordered {
		bytes += int64(len(m.assignment))
	}
	return bytes
}

func FuzzSubscription(f *testing.F) {
	f.Add(subscriptionTo("a", "bc"))
	f.Add([]byte{0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if topics, ok := parseSubscription(b); ok && len(topics) > len(b) {
			t.Fatalf("%d topics in %d bytes", len(topics), len(b))
		}
	})
}
