// Package assign decides which broker should own each log. It is deterministic and does
// no I/O.
package assign

import (
	"cmp"
	"maps"
	"slices"

	"kaasd/internal/kafka"
)

// Slot is the position of one log.
type Slot struct {
	Broker kafka.BrokerID
	Pinned bool // counts toward the broker's load, but is never moved for balance
}

// Topic holds the slots of a topic by partition.
type Topic []Slot

// Place assigns each log that is on none of the brokers, and moves no other. It chooses
// the broker with the fewest logs of the topic, then with the fewest logs overall.
// brokers must not be empty.
func Place(brokers []kafka.BrokerID, topics []Topic) {
	p := newPlanner(brokers, topics)
	for _, t := range topics {
		p.place(t)
	}
}

// Balance is like Place, but also moves logs until the brokers' counts differ by at most
// one, both per topic and overall, as far as pins allow. Balancing the result again
// changes nothing.
func Balance(brokers []kafka.BrokerID, topics []Topic) {
	Place(brokers, topics)
	p := newPlanner(brokers, topics)
	// Each move lowers the sum of the squared counts per topic, or keeps it and lowers
	// that of the totals, so the loop ends.
	for p.improve(topics, p.evensTopic) || p.improve(topics, p.evensSurplus) || p.improve(topics, p.evensTotal) {
	}
}

type planner struct {
	brokers []kafka.BrokerID
	average int                    // logs per broker, rounded up
	total   map[kafka.BrokerID]int // has a key for each broker
	inTopic map[kafka.BrokerID]int // counts of the topic last passed to count
}

func newPlanner(brokers []kafka.BrokerID, topics []Topic) *planner {
	p := &planner{brokers: brokers, total: map[kafka.BrokerID]int{}, inTopic: map[kafka.BrokerID]int{}}
	for _, b := range brokers {
		p.total[b] = 0
	}
	logs := 0
	for _, t := range topics {
		logs += len(t)
		for _, s := range t {
			if p.placed(s) {
				p.total[s.Broker]++
			}
		}
	}
	p.average = (logs + len(brokers) - 1) / len(brokers)
	return p
}

func (p *planner) placed(s Slot) bool {
	_, ok := p.total[s.Broker]
	return ok
}

func (p *planner) count(t Topic) {
	clear(p.inTopic)
	for _, s := range t {
		p.inTopic[s.Broker]++
	}
}

func (p *planner) compareLoad(a, b kafka.BrokerID) int {
	return cmp.Or(cmp.Compare(p.inTopic[a], p.inTopic[b]), cmp.Compare(p.total[a], p.total[b]), cmp.Compare(a, b))
}

func (p *planner) leastLoaded() kafka.BrokerID { return slices.MinFunc(p.brokers, p.compareLoad) }

func (p *planner) move(s *Slot, to kafka.BrokerID) {
	if p.placed(*s) {
		p.total[s.Broker]--
		p.inTopic[s.Broker]--
	}
	p.total[to]++
	p.inTopic[to]++
	s.Broker = to
}

func (p *planner) place(t Topic) {
	p.count(t)
	for i := range t {
		if !p.placed(t[i]) {
			p.move(&t[i], p.leastLoaded())
		}
	}
}

// improve moves logs to the least loaded broker where that helps, and reports whether
// it moved any.
func (p *planner) improve(topics []Topic, helps func(from, to kafka.BrokerID) bool) (moved bool) {
	for _, t := range topics {
		p.count(t)
		movable := map[kafka.BrokerID][]*Slot{}
		for i, s := range t {
			if !s.Pinned {
				movable[s.Broker] = append(movable[s.Broker], &t[i])
			}
		}
		for len(movable) > 0 {
			from, to := slices.MaxFunc(slices.Collect(maps.Keys(movable)), p.compareLoad), p.leastLoaded()
			if !helps(from, to) {
				break
			}
			p.move(movable[from][0], to)
			if movable[from] = movable[from][1:]; len(movable[from]) == 0 {
				delete(movable, from)
			}
			moved = true
		}
	}
	return moved
}

func (p *planner) evensTopic(from, to kafka.BrokerID) bool { return p.inTopic[from] > p.inTopic[to]+1 }

// evensSurplus is evensTotal for brokers above the average. Trying those first keeps the
// others from giving up a log and then needing one back.
func (p *planner) evensSurplus(from, to kafka.BrokerID) bool {
	return p.total[from] > p.average && p.evensTotal(from, to)
}

func (p *planner) evensTotal(from, to kafka.BrokerID) bool {
	return p.inTopic[from] > p.inTopic[to] && p.total[from] > p.total[to]+1
}
