package streams

import (
	"cmp"
	"slices"

	"kaasd/internal/group/epoch"
)

// Assignor is the name of the only task assignor.
const Assignor = "sticky"

// task is a task during an assignment. Members are identified by their index.
type task struct {
	epoch.Unit       // in the active role
	previous   int   // member that had the active task, or -1
	warm       []int // members that have local state for it
	replicas   []int // members that get it; the first runs the active task
}

// stickyAssignor balances the active tasks, stateful ones first, and then the
// standbys. Within that balance it keeps tasks where their state is.
type stickyAssignor struct {
	members             []*Member
	processes           []string // by member
	stateful, stateless []*task
	assigned            [][]epoch.Unit
}

// assign computes a new target assignment, which is empty if the group is not ready.
func (g *Group) assign(env *epoch.Env) {
	members, config := interleave(g.Members()), &env.Config.Streams
	standbys, units := min(config.Standbys, countProcesses(members)-1), 0
	for _, s := range g.topology.Subtopologies {
		tasks := int(g.layout.tasks[s.SubtopologyID])
		if units += tasks; len(s.StateChangelogTopics) > 0 {
			units += tasks * standbys
		}
	}
	g.SetTarget(env, members, units, func() [][]epoch.Unit {
		a := g.newAssignor(members)
		a.assignActive(a.stateful)
		a.assignActive(a.stateless)
		a.assignStandbys(standbys, (units+len(members)-1)/len(members), config.RackAwareTags)
		return a.assigned
	})
}

// processOf treats a member without a process ID as a process of its own.
func processOf(m *Member) string { return cmp.Or(m.Process, m.ID) }

func countProcesses(members []*Member) int {
	processes := map[string]bool{}
	for _, m := range members {
		processes[processOf(m)] = true
	}
	return len(processes)
}

// interleave orders members so that ties are spread across processes.
func interleave(members []*Member) []*Member {
	threads, rank := map[string]int{}, map[*Member]int{}
	for _, m := range members {
		rank[m] = threads[m.Process]
		threads[m.Process]++
	}
	slices.SortStableFunc(members, func(a, b *Member) int { return rank[a] - rank[b] })
	return members
}

func (g *Group) newAssignor(members []*Member) *stickyAssignor {
	a := &stickyAssignor{members: members, assigned: make([][]epoch.Unit, len(members))}
	previous, warm := map[epoch.Unit]int{}, map[epoch.Unit][]int{}
	for i, m := range members {
		a.processes = append(a.processes, processOf(m))
		for _, u := range m.Target {
			previous[u] = i
			u.Role = epoch.Active
			warm[u] = append(warm[u], i)
		}
	}
	for i, m := range members { // after the replicas, whose state is more recent
		for _, o := range m.Details.Offsets {
			u := activeTask(o.SubtopologyID, o.Partition)
			warm[u] = append(warm[u], i)
		}
	}
	for _, s := range g.topology.Subtopologies {
		list := &a.stateless
		if len(s.StateChangelogTopics) > 0 {
			list = &a.stateful
		}
		for partition := range g.layout.tasks[s.SubtopologyID] {
			u := activeTask(s.SubtopologyID, partition)
			owner, owned := previous[u]
			if !owned {
				owner = -1
			}
			*list = append(*list, &task{Unit: u, previous: owner, warm: warm[u]})
		}
	}
	return a
}

func activeTask(subtopology string, partition int32) epoch.Unit {
	return epoch.Unit{Subtopology: subtopology, Partition: partition}
}

func (a *stickyAssignor) place(t *task, member int, role epoch.Role) {
	a.assigned[member], t.replicas = append(a.assigned[member], t.As(role)), append(t.replicas, member)
}

func (a *stickyAssignor) assignActive(tasks []*task) {
	load, wanted := make([]int, len(a.members)), make([]int, len(a.members))
	for i := range load {
		load[i] = len(a.assigned[i])
	}
	for _, t := range tasks {
		if t.previous >= 0 {
			wanted[t.previous]++
		} else if len(t.warm) > 0 {
			wanted[t.warm[0]]++
		}
	}
	free := epoch.FairShares(len(tasks), load, wanted)
	offer := func(t *task, i int) {
		if i >= 0 && len(t.replicas) == 0 && free[i] > 0 {
			a.place(t, i, epoch.Active)
			free[i]--
		}
	}
	// In partition order, so that an overloaded member keeps a part of each subtopology.
	for _, t := range slices.SortedStableFunc(slices.Values(tasks), func(a, b *task) int { return cmp.Compare(a.Partition, b.Partition) }) {
		offer(t, t.previous)
	}
	for _, t := range tasks {
		for _, i := range t.warm {
			offer(t, i)
		}
		for i := 0; i < len(free) && len(t.replicas) == 0; i++ {
			if a.sharesProcess(i, t.warm) {
				offer(t, i)
			}
		}
	}
	next := 0
	for _, t := range tasks {
		for ; len(t.replicas) == 0; next++ {
			offer(t, next%len(free))
		}
	}
}

func (a *stickyAssignor) sharesProcess(member int, others []int) bool {
	return slices.ContainsFunc(others, func(i int) bool { return a.processes[i] == a.processes[member] })
}

// assignStandbys gives each stateful task up to n standbys. It first keeps those that
// can stay on a member with fewer than maxLoad tasks.
func (a *stickyAssignor) assignStandbys(n, maxLoad int, tags []string) {
	for _, onlySticky := range []bool{true, false} {
		for _, t := range a.stateful {
			for len(t.replicas) <= n {
				member, sticky := a.bestStandby(t, maxLoad, tags)
				if member < 0 || onlySticky && !sticky {
					break
				}
				a.place(t, member, epoch.Standby)
			}
		}
	}
}

// bestStandby returns a member of a process that lacks the task, or -1. It prefers
// tag values that differ from those of the other replicas, then local state, then a
// low load.
func (a *stickyAssignor) bestStandby(t *task, maxLoad int, tags []string) (best int, sticky bool) {
	best = -1
	var bestCost [3]int
	for i := range a.members {
		if a.sharesProcess(i, t.replicas) {
			continue
		}
		load, moves := len(a.assigned[i]), 1
		if load < maxLoad && slices.Contains(t.warm, i) {
			moves = 0
		}
		if cost := [3]int{a.sharedTags(i, t.replicas, tags), moves, load}; best < 0 || slices.Compare(cost[:], bestCost[:]) < 0 {
			best, bestCost, sticky = i, cost, moves == 0
		}
	}
	return best, sticky
}

func (a *stickyAssignor) sharedTags(member int, others []int, tags []string) (n int) {
	for _, key := range tags {
		for _, i := range others {
			if a.members[i].Details.tag(key) == a.members[member].Details.tag(key) {
				n++
			}
		}
	}
	return n
}
