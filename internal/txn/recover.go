package txn

import (
	"slices"
	"time"

	"kaasd/internal/kafka"
)

// OpenTxn is a transaction that is open in a participant.
type OpenTxn struct {
	Participant
	Producer kafka.Producer
}

// Orphans returns the transactions in open that this coordinator will never end,
// because a power failure took their registration.
func (c *Coordinator) Orphans(open []OpenTxn) []OpenTxn {
	known := map[OpenTxn]bool{}
	for _, e := range c.shard.Load().all() {
		e.inspect(func() {
			for _, p := range e.participants.list {
				known[OpenTxn{p, e.state.Producer}] = true
			}
			for _, d := range e.undelivered() {
				for _, t := range d.Targets {
					known[OpenTxn{t.Participant, d.Producer}] = true
				}
			}
		})
	}
	return slices.DeleteFunc(slices.Clone(open), func(t OpenTxn) bool { return known[t] })
}

// Fence treats the IDs that own orphans, or all IDs, as timed out, so that no
// producer commits a transaction that has lost a part. Each gets a new producer
// ID, because its latest epochs may be lost too.
func (c *Coordinator) Fence(now time.Time, orphans []OpenTxn, all bool) error {
	s := c.shard.Load()
	orphaned := map[int64]bool{}
	for _, t := range orphans {
		orphaned[t.Producer.ID] = true
	}
	due := func(e *entry) bool { return all || orphaned[e.state.Producer.ID] }
	err := s.forEach(s.all(), due, func(e *entry) error {
		producer, err := s.newProducer()
		if err != nil {
			return err
		}
		next := e.state.timedOut(now, producer)
		if orphaned[e.state.Producer.ID] {
			next.Committer = kafka.NoProducer // a commit would be for the orphan, not a retry
		}
		return s.decide(now, e, next, c.opts.Metrics.fenced)
	})
	if err != nil {
		return err
	}
	return s.checkCommit(s.log.Sync(s.ctx))
}

// Epoch returns the coordinator epoch, which markers carry.
func (c *Coordinator) Epoch() int32 { return c.shard.Load().epoch }
