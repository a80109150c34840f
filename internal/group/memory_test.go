package group

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage/vfs"
)

// recountMembers is a group's share of the member account. The tests of package
// classic verify Size itself.
func recountMembers(g *group) int64 {
	if g.members.Size() == 0 {
		return 0
	}
	return g.members.Size() + groupOverhead + int64(len(g.name))
}

// recountOffsets computes a group's share of the offset account from scratch.
func recountOffsets(g *group) (bytes int64) {
	topics := g.offsets.topics()
	if g.idle() || len(topics) == 0 && !g.established() {
		return 0
	}
	bytes = groupOverhead + int64(len(g.name))
	for _, t := range topics {
		bytes += topicOverhead + int64(len(t.Name))
		for _, p := range t.Partitions {
			bytes += offsetOverhead + int64(len(p.Metadata))
		}
	}
	return bytes
}

// simulation sends random requests to a coordinator and checks its accounts.
type simulation struct {
	t        *testing.T
	c        *Coordinator
	rnd      *rand.Rand
	now      time.Time
	used     [numAccounts]int64 // at the last check
	ids      []string
	rejected map[kafka.Code]int
}

// limits are low enough that some requests are rejected.
var limits = [numAccounts]int64{40_000, 14_000}

func (sim *simulation) open(c *Coordinator) {
	sim.c, sim.used = c, usage(c)
}

// The accounts always match the groups' state, stay within their budgets, and return to
// zero when everything has expired.
func TestAccountsMatchState(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			fs, o := vfs.Memory(), DefaultOptions()
			o.Classic.InitialDelay, o.Classic.MaxSize = time.Duration(seed%2)*time.Second, 5
			SetBudgets(o.Tenants, limit.Budgets{GroupMembers: limits[memberAccount], GroupOffsets: limits[offsetAccount]})
			c, stop, err := openOn(fs, o)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { stop() }()
			sim := &simulation{t: t, rnd: rand.New(rand.NewPCG(seed, 7)), now: time.Now(), rejected: map[kafka.Code]int{}}
			sim.open(c)
			for i := range 1500 {
				sim.step()
				if i%300 == 299 {
					stop()
					if c, stop, err = openOn(fs, o); err != nil {
						t.Fatal(err)
					}
					// The persisted members can be larger than those in memory were.
					sim.open(c)
					sim.check()
				}
			}
			for _, err := range []kafka.Code{kafka.GroupMaxSizeReached, kafka.MessageTooLarge, kafka.InvalidCommitOffsetSize} {
				if sim.rejected[err] == 0 {
					t.Errorf("no request failed with %v", err)
				}
			}
			for range 20 {
				sim.now = sim.now.Add(time.Hour)
				c.shard.Load().fireTimers(sim.now)
				sim.check()
			}
			sim.now = sim.now.Add(o.Retention)
			for range 2 { // offsets, then groups
				c.shard.Load().expireOffsets(sim.now)
				sim.check()
			}
			if sim.used != [numAccounts]int64{} {
				t.Errorf("got %d bytes after everything expired, want 0", sim.used)
			}
		})
	}
}

func (sim *simulation) step() {
	name, id := fmt.Sprint("g", sim.rnd.IntN(6)), ""
	if len(sim.ids) > 0 {
		id = sim.ids[sim.rnd.IntN(len(sim.ids))]
	}
	switch sim.rnd.IntN(16) {
	case 0, 1, 2:
		sim.join(name, &classic.JoinRequest{InstanceID: []string{"", "", "i", "j"}[sim.rnd.IntN(4)], RequireMemberID: sim.rnd.IntN(2) == 0})
	case 3, 4, 5:
		sim.join(name, &classic.JoinRequest{MemberID: id, InstanceID: sim.member(name, id).InstanceID})
	case 6, 7, 8:
		sim.sync(name)
	case 9:
		_, _ = sim.c.Leave(sim.t.Context(), sim.now, name, []classic.LeavingMember{{MemberID: id}, {InstanceID: "i"}}[:1+sim.rnd.IntN(2)])
	case 10:
		_ = sim.c.Delete(sim.t.Context(), sim.now, name)
	case 11:
		sim.now = sim.now.Add(time.Duration(sim.rnd.IntN(8000)) * time.Millisecond)
		sim.c.shard.Load().fireTimers(sim.now)
	case 12, 13, 14:
		r := &CommitRequest{MemberID: id, InstanceID: sim.member(name, id).InstanceID, Generation: -1, Topics: sim.topics()}
		if g := sim.c.shard.Load().find(name); g != nil {
			r.Generation = g.members.(classicMachine).Snapshot().Generation
		}
		if sim.rnd.IntN(2) == 0 {
			r.MemberID, r.InstanceID, r.Generation = "", "", -1
		}
		sim.record(sim.c.Commit(sim.t.Context(), sim.now, name, r), "")
	case 15:
		_, _ = sim.c.DeleteOffsets(sim.t.Context(), sim.now, name, sim.topics())
		sim.c.shard.Load().expireOffsets(sim.now)
	}
	sim.check()
}

// topics returns random offsets, possibly with duplicate partitions.
func (sim *simulation) topics() []Topic {
	all := offset(byte(sim.rnd.IntN(4)), 0, 1)
	for range sim.rnd.IntN(4) {
		all[0].Partitions = append(all[0].Partitions, Partition{Partition: int32(sim.rnd.IntN(3)), Committed: Committed{Metadata: string(sim.bytes(300)), At: sim.now.UnixMilli(), Expires: -1}})
	}
	return all
}

func (sim *simulation) bytes(most int) []byte { return make([]byte, sim.rnd.IntN(most)) }

func (sim *simulation) join(name string, r *classic.JoinRequest) {
	r.ClientID, r.ClientHost = strings.Repeat("c", sim.rnd.IntN(50)), "/host"
	r.SessionTimeout, r.RebalanceTimeout, r.ProtocolType = 10*time.Second, 20*time.Second, "consumer"
	r.Protocols = []classic.Protocol{{Name: "range", Metadata: sim.bytes(3000)}, {Name: "sticky", Metadata: sim.bytes(3000)}}[:1+sim.rnd.IntN(2)]
	f := sim.c.Join(sim.now, name, r)
	select {
	case <-f.Done():
		sim.record(f.await().Err, f.await().MemberID)
	default:
		members := describe(sim.t, sim.c, name).Members
		sim.record(nil, members[len(members)-1].ID)
	}
}

func (sim *simulation) sync(name string) {
	g := sim.c.shard.Load().find(name)
	if g == nil {
		return
	}
	r := &classic.SyncRequest{MemberID: g.members.(classicMachine).Snapshot().Leader, Generation: g.members.(classicMachine).Snapshot().Generation, Assignments: map[string][]byte{"unknown": sim.bytes(500)}}
	r.InstanceID = sim.member(name, g.members.(classicMachine).Snapshot().Leader).InstanceID
	for _, m := range g.members.(classicMachine).Describe().Members {
		r.Assignments[m.ID] = sim.bytes(2000)
	}
	f := sim.c.Sync(sim.now, name, r)
	select {
	case <-f.Done():
		sim.record(f.await().Err, "")
	default:
	}
}

func (sim *simulation) record(err error, id string) {
	message := kafka.MessageOf(err)
	if strings.Contains(message, "memory budget") || strings.Contains(message, "capacity") || strings.Contains(message, "fair limit") {
		sim.rejected[kafka.CodeOf(err)]++
	}
	if id != "" {
		sim.ids = append(sim.ids, id)
		sim.ids = sim.ids[max(0, len(sim.ids)-30):]
	}
}

func (sim *simulation) member(name, id string) classic.DescribedMember {
	d := describe(sim.t, sim.c, name)
	i := slices.IndexFunc(d.Members, func(m classic.DescribedMember) bool { return m.ID == id })
	if i < 0 {
		return classic.DescribedMember{}
	}
	return d.Members[i]
}

func (sim *simulation) check() {
	sim.t.Helper()
	var want [numAccounts]int64
	for _, g := range sim.c.shard.Load().all() {
		want[memberAccount] += recountMembers(g)
		want[offsetAccount] += recountOffsets(g)
	}
	got := usage(sim.c)
	for k := range got {
		// A group is charged when its first generation starts, which can be after the
		// budget has filled up.
		if beyond := int64(k) * 6 * (groupOverhead + 2); got[k] != want[k] || got[k] > max(limits[k]+beyond, sim.used[k]) {
			sim.t.Fatalf("usage went from %d to %d with limits %d, want %d", sim.used, got, limits, want)
		}
	}
	sim.used = got
}

// largeJoin returns a join with the given metadata size.
func largeJoin(id string, bytes int) *classic.JoinRequest {
	r := classicJoin(id)
	r.Protocols[0].Metadata = make([]byte, bytes)
	return r
}

// Growth beyond the budget is rejected and logged once. Existing members can rejoin at
// their current size.
func TestMemberBudget(t *testing.T) { synctest.Test(t, testMemberBudget) }

func testMemberBudget(t *testing.T) {
	const mib = 1 << 20
	core, lines := observer.New(zap.WarnLevel)
	c := open(t, func(o *Options) {
		o.Tenants = newLoggedMemory(16*mib, zap.New(core))
		o.MemoryLimit = 32 * mib
	})
	now := time.Now()
	code := func(name string, r *classic.JoinRequest) kafka.Code {
		f := c.Join(now, name, r)
		return kafka.CodeOf(f.await().Err)
	}
	var mine classic.JoinResult // a static member
	join := func(bytes int) kafka.Code {
		r := largeJoin(mine.MemberID, bytes)
		r.InstanceID, r.ClientHost = "i", strings.Repeat("h", int(mine.Generation)) // the host does not count
		f := c.Join(now, "mine", r)
		if f.await().Err == nil {
			mine = f.await()
		}
		return kafka.CodeOf(f.await().Err)
	}
	assign := func(bytes int, generation int32) kafka.Code {
		return kafka.CodeOf(c.Sync(now, "mine", &classic.SyncRequest{MemberID: mine.MemberID, InstanceID: "i", Generation: generation,
			Assignments: map[string][]byte{mine.MemberID: make([]byte, bytes)}}).await().Err)
	}
	for _, step := range []struct {
		name string
		do   func() kafka.Code
		want kafka.Code
	}{
		{"first member", func() kafka.Code { return join(6 * mib) }, kafka.NoError},
		{"an assignment that fits", func() kafka.Code { return assign(3*mib, 1) }, kafka.NoError},
		{"another group", func() kafka.Code { return code("other", largeJoin("", 6*mib)) }, kafka.NoError},
		{"one too many", func() kafka.Code { return code("third", largeJoin("", 2*mib)) }, kafka.GroupMaxSizeReached},
		{"again", func() kafka.Code { return code("third", largeJoin("", 2*mib)) }, kafka.GroupMaxSizeReached},
		{"no such member", func() kafka.Code { return code("other", largeJoin("x", 2*mib)) }, kafka.UnknownMemberID},
		{"small enough", func() kafka.Code { return code("third", largeJoin("", mib/2)) }, kafka.NoError},
		{"a member that grows", func() kafka.Code { return join(7 * mib) }, kafka.GroupMaxSizeReached},
		{"rejoin at the same size", func() kafka.Code { return join(6 * mib) }, kafka.NoError},
		{"a larger assignment", func() kafka.Code { return assign(4*mib, 2) }, kafka.MessageTooLarge},
		{"stale generation", func() kafka.Code { return assign(4*mib, 1) }, kafka.IllegalGeneration},
		{"assignment of the same size", func() kafka.Code { return assign(3*mib, 2) }, kafka.NoError},
		{"static member restarts", func() kafka.Code { mine.MemberID = ""; return join(6 * mib) }, kafka.NoError},
		{"less", func() kafka.Code { return join(mib) }, kafka.NoError},
		{"after memory is freed", func() kafka.Code { return code("fourth", largeJoin("", 2*mib)) }, kafka.NoError},
	} {
		if got := step.do(); got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
	if logged := lines.TakeAll(); len(logged) != 1 || logged[0].ContextMap()["group"] != "third" || logged[0].ContextMap()["memory.limit"] != int64(32*mib) {
		t.Errorf("got log entries %+v, want one warning", logged)
	}
	if describe(t, c, "x").State != classic.Dead || len(list(t, c)) != 4 {
		t.Errorf("%+v", list(t, c))
	}
	time.Sleep(limit.LogInterval)
	now = time.Now()
	if code("fifth", largeJoin("", 16*mib)); lines.Len() != 1 {
		t.Errorf("got %d warnings after the log interval, want 1", lines.Len())
	}
}

// commitDuplicates lists partition 0 many times without metadata, then restores its 4000
// bytes and adds new partitions. The duplicates must not pay for those.
func commitDuplicates(c *Coordinator, name string) kafka.Code {
	topics := offset(1, 0, 7)
	for range 100 {
		topics[0].Partitions = append(topics[0].Partitions, Partition{Committed: Committed{Offset: 7, Expires: -1}})
	}
	for p := range int32(50) {
		topics[0].Partitions = append(topics[0].Partitions, Partition{Partition: p, Committed: Committed{Offset: 7, Expires: -1, Metadata: strings.Repeat("m", 4000)}})
	}
	return kafka.CodeOf(c.Commit(context.Background(), time.Now(), name, &CommitRequest{Generation: -1, Topics: topics}))
}

// New offsets beyond the budget are rejected and logged once. Existing offsets can be
// committed again, also after a restart with a smaller budget.
func TestOffsetBudget(t *testing.T) {
	fs, o := vfs.Memory(), DefaultOptions()
	core, lines := observer.New(zap.WarnLevel)
	o.Classic.InitialDelay, o.Tenants = 0, newLoggedMemory(16<<20, zap.New(core))
	now := time.Now()
	commit := func(c *Coordinator, name string, bytes int) kafka.Code {
		topics := offset(1, 0, 7)
		topics[0].Partitions[0].Metadata = strings.Repeat("m", bytes)
		return kafka.CodeOf(c.Commit(t.Context(), now, name, &CommitRequest{Generation: -1, Topics: topics}))
	}
	c, stop, err := openOn(fs, o)
	if err != nil {
		t.Fatal(err)
	}
	many := 0
	for commit(c, fmt.Sprint("g", many), 4000) == kafka.NoError {
		many++
	}
	if least := 16 << 20 / (4000 + groupOverhead + topicOverhead + offsetOverhead + 20); many < least || many > least+10 {
		t.Errorf("%d groups, want about %d", many, least)
	}
	for i := 0; commit(c, fmt.Sprint("small", i), 0) == kafka.NoError; i++ {
	}
	for _, step := range []struct {
		name string
		do   func() kafka.Code
		want kafka.Code
	}{
		{"another group", func() kafka.Code { return commit(c, "x", 0) }, kafka.InvalidCommitOffsetSize},
		{"existing offset", func() kafka.Code { return commit(c, "g0", 4000) }, kafka.NoError},
		{"less", func() kafka.Code { return commit(c, "g0", 0) }, kafka.NoError},
		{"original size", func() kafka.Code { return commit(c, "g0", 4000) }, kafka.NoError},
		{"join that creates a group", func() kafka.Code {
			return kafka.CodeOf(c.Join(now, strings.Repeat("n", 1000), classicJoin("")).await().Err)
		}, kafka.GroupMaxSizeReached},
		{"join to an existing group", func() kafka.Code { return kafka.CodeOf(c.Join(now, "g1", classicJoin("")).await().Err) }, kafka.NoError},
		{"duplicate partitions", func() kafka.Code { return commitDuplicates(c, "g0") }, kafka.InvalidCommitOffsetSize},
		{"delete a group", func() kafka.Code { return kafka.CodeOf(c.Delete(t.Context(), now, "g2")) }, kafka.NoError},
		{"after memory is freed", func() kafka.Code { return commit(c, "x", 4000) }, kafka.NoError},
	} {
		if got := step.do(); got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
	if logged := lines.TakeAll(); len(logged) != 1 || logged[0].ContextMap()["group"] != fmt.Sprint("g", many) || logged[0].ContextMap()["resource"] != "offsets" {
		t.Errorf("got log entries %+v, want one warning", logged)
	}
	before := usage(c)[offsetAccount]
	stop()
	o.Tenants = newTestMemory(1 << 20)
	if c, stop, err = openOn(fs, o); err != nil {
		t.Fatal(err)
	}
	defer func() { stop() }()
	if got := usage(c)[offsetAccount]; got != before {
		t.Errorf("got %d bytes after a restart, want %d", got, before)
	}
	if got := commit(c, "g0", 4000); got != kafka.NoError || fetchOffset(t, c, "g0", 1, 0) != 7 {
		t.Errorf("commit of an existing offset: got %s, want NONE", got)
	}
}

func TestMembersAboveBudgetLoadAndRejoin(t *testing.T) {
	fs, o := vfs.Memory(), DefaultOptions()
	o.Classic.InitialDelay = 0
	var ids []string
	for _, memory := range []int64{1 << 30, 16 << 20} {
		o.Tenants = newTestMemory(memory)
		c, stop, err := openOn(fs, o)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now()
		for i := range 3 {
			name, id := fmt.Sprint("g", i), ""
			if memory < 1<<30 {
				id = ids[i]
			}
			v := c.Join(now, name, largeJoin(id, 6<<20)).await()
			s := c.Sync(now, name, &classic.SyncRequest{MemberID: v.MemberID, Generation: v.Generation}).await()
			if v.Err != nil || s.Err != nil {
				t.Errorf("memory %d, group %d: %v, %v", memory, i, v.Err, s.Err)
			}
			ids = append(ids, v.MemberID)
		}
		if got := usage(c)[memberAccount]; got < 18<<20 {
			t.Errorf("budget %d: got %d bytes, want at least 18 MiB", memory, got)
		}
		stop()
	}
}
