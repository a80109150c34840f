package consumer

import (
	"encoding/binary"
	"slices"

	"kaasd/internal/group/epoch"
)

// maxBalanceRounds bounds the time spent on long chains of overlapping subscriptions.
// The assignment is complete after every round.
const maxBalanceRounds = 32

// pool holds the partitions of all topics that have the same subscribers.
type pool struct {
	subscribers []int
	owned       [][]epoch.Unit // by position in subscribers
	unowned     []epoch.Unit
}

// assignUniform evens out the members' partition counts. It starts from the previous
// target and moves a partition only to a subscriber that has at least two fewer.
func assignUniform(members []*Member, topics []topic) [][]epoch.Unit {
	pools, load := newPools(members, topics)
	for round, moved := 0, true; moved && round < maxBalanceRounds; round++ {
		moved = false
		for _, p := range pools {
			moved = p.balance(load) || moved
		}
	}
	assigned := make([][]epoch.Unit, len(members))
	for _, p := range pools {
		for position, i := range p.subscribers {
			assigned[i] = append(assigned[i], p.owned[position]...)
		}
	}
	return assigned
}

// newPools returns the pools, most constrained first, and each member's partition count.
func newPools(members []*Member, topics []topic) (pools []*pool, load []int) {
	previous := map[epoch.Unit]int{}
	for i, m := range members {
		for _, u := range m.Target {
			previous[u] = i
		}
	}
	load = make([]int, len(members))
	bySubscribers := map[string]*pool{}
	for _, t := range topics {
		var key []byte
		for _, i := range t.subscribers {
			key = binary.AppendUvarint(key, uint64(i))
		}
		p := bySubscribers[string(key)]
		if p == nil {
			p = &pool{subscribers: t.subscribers, owned: make([][]epoch.Unit, len(t.subscribers))}
			bySubscribers[string(key)], pools = p, append(pools, p)
		}
		for partition := range t.Partitions {
			u := t.unit(partition)
			owner, wasOwned := previous[u]
			if position, subscribed := slices.BinarySearch(p.subscribers, owner); wasOwned && subscribed {
				p.owned[position] = append(p.owned[position], u)
				load[owner]++
			} else {
				p.unowned = append(p.unowned, u)
			}
		}
	}
	slices.SortStableFunc(pools, func(a, b *pool) int { return len(a.subscribers) - len(b.subscribers) })
	return pools, load
}

// balance distributes the pool's partitions, updates load and reports whether any moved.
func (p *pool) balance(load []int) (moved bool) {
	total, other, owned := len(p.unowned), make([]int, len(p.owned)), make([]int, len(p.owned))
	for position, i := range p.subscribers {
		owned[position] = len(p.owned[position])
		other[position] = load[i] - owned[position]
		total += owned[position]
	}
	shares := epoch.FairShares(total, other, owned)
	var queue []int // positions below their share
	for position, share := range shares {
		load[p.subscribers[position]] = other[position] + share
		if owned[position] > share {
			p.trim(position, share)
		} else if owned[position] < share {
			queue = append(queue, position)
		}
	}
	for _, u := range p.unowned { // round-robin, which spreads each topic
		position := queue[0]
		p.owned[position], queue = append(p.owned[position], u), queue[1:]
		if len(p.owned[position]) < shares[position] {
			queue = append(queue, position)
		}
	}
	moved, p.unowned = len(p.unowned) > 0, nil
	return moved
}

// trim reduces a subscriber to share partitions. It keeps evenly spaced ones, so that
// each topic loses the same fraction.
func (p *pool) trim(position, share int) {
	all := p.owned[position]
	p.owned[position] = all[:0]
	for i, u := range all {
		if (i+1)*share/len(all) > i*share/len(all) {
			p.owned[position] = append(p.owned[position], u)
		} else {
			p.unowned = append(p.unowned, u)
		}
	}
}
