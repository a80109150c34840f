package share

import (
	"cmp"
	"fmt"
	"slices"

	"kaasd/internal/group/epoch"
	"kaasd/internal/metadata"
)

// AssignorName is the name of the only assignor.
const AssignorName = "simple"

// assignor gives every partition a member and every member a partition. Members keep
// their partitions up to an equal share.
type assignor struct {
	members []*Member
	classes []*class
	result  [][]epoch.Unit // by member index
}

// class is the partitions of all topics that have the same subscribers.
type class struct {
	subscribers []int // member indexes
	units       []epoch.Unit
}

// sharing returns the number of members per partition.
func (c *class) sharing() int { return (len(c.subscribers) + len(c.units) - 1) / len(c.units) }

func newAssignor(members []*Member, topics []*metadata.Topic) *assignor {
	subscribers := map[string][]int{}
	for i, m := range members {
		for _, name := range m.Details.names {
			subscribers[name] = append(subscribers[name], i)
		}
	}
	a := &assignor{members: members, result: make([][]epoch.Unit, len(members))}
	classes := map[string]*class{}
	for _, t := range topics {
		key := fmt.Sprint(subscribers[t.Name])
		c := classes[key]
		if c == nil {
			c = &class{subscribers: subscribers[t.Name]}
			classes[key] = c
			a.classes = append(a.classes, c)
		}
		for p := range t.Partitions {
			c.units = epoch.AppendUnits(c.units, epoch.Resource{Topic: t.ID, Role: epoch.Shared}, p)
		}
	}
	return a
}

// size returns the number of units that assign returns.
func (a *assignor) size() (n int) {
	for _, c := range a.classes {
		n += len(c.units) * c.sharing()
	}
	return n
}

func (a *assignor) assign() [][]epoch.Unit {
	previous := map[epoch.Unit][]int{}
	for i, m := range a.members {
		for _, u := range m.Target {
			previous[u] = append(previous[u], i)
		}
	}
	for _, c := range a.classes {
		a.assignClass(c, previous)
	}
	return a.result
}

func (a *assignor) assignClass(c *class, previous map[epoch.Unit][]int) {
	holders := make([][]int, len(c.units))
	load := make([]int, len(a.members))
	add := func(unit, member int) {
		holders[unit] = append(holders[unit], member)
		a.result[member] = append(a.result[member], c.units[unit])
		load[member]++
	}
	equalShare := len(c.units) * c.sharing() / len(c.subscribers)
	for i, u := range c.units {
		for _, m := range previous[u] {
			if len(holders[i]) < c.sharing() && load[m] < equalShare && slices.Contains(c.subscribers, m) {
				add(i, m)
			}
		}
	}
	byLoad := func(x, y int) int { return cmp.Or(load[x]-load[y], len(a.result[x])-len(a.result[y])) }
	candidates := slices.Clone(c.subscribers)
	for i := range c.units {
		if len(holders[i]) == c.sharing() {
			continue
		}
		slices.SortStableFunc(candidates, byLoad)
		for next := 0; len(holders[i]) < c.sharing(); next++ {
			if m := candidates[next]; !slices.Contains(holders[i], m) {
				add(i, m)
			}
		}
	}
}
