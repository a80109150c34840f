package share

import (
	"slices"

	"kaasd/internal/kafka"
)

// Acknowledgement types, with their protocol values.
const (
	Gap     int8 = iota // the offset has no record
	Accept              // the record was processed
	Release             // the record should be delivered again
	Reject              // the record cannot be processed
	Renew               // the member needs more time (KIP-1222)
)

// Ack acknowledges the offsets from First to Last, inclusive.
type Ack struct {
	First, Last int64
	Types       []int8 // one for all offsets, or one for each
}

// PartitionAcks holds a request's acknowledgements for one partition. Either all of
// them are applied, or none.
type PartitionAcks struct {
	Key
	Acks []Ack
	Err  error // the result; if it is already set, Acks is ignored
}

func (g *Group) acknowledge(env *Env, s *session, a *PartitionAcks, renews bool) error {
	if err := checkAcks(a.Acks, renews); err != nil {
		return err
	}
	p := g.partition(a.Key)
	if p == nil || p.start == NoOffset {
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "the group has not fetched from this partition")
	}
	for _, ack := range a.Acks {
		if err := p.checkOwner(s, ack); err != nil {
			return err
		}
		if !env.Config.Share.Renew && slices.Contains(ack.Types, Renew) {
			return kafka.Errorf(kafka.InvalidRecordState, "the group has share.renew.acknowledge.enable=false")
		}
	}
	var renewed *lock
	if renews {
		renewed = g.newLock(env, s)
	}
	g.edit(a.Key, func(p *partition) {
		for _, ack := range a.Acks {
			p.acknowledge(ack, renewed)
		}
	})
	g.lastAck = env.Now.UnixMilli()
	return nil
}

func checkAcks(acks []Ack, renews bool) error {
	previous := int64(-1)
	for _, a := range acks {
		var problem string
		switch {
		case a.First <= previous || a.Last < a.First:
			problem = "offsets must be ascending and not negative"
		case len(a.Types) != 1 && int64(len(a.Types))-1 != a.Last-a.First:
			problem = "there must be one type, or one per offset"
		case slices.Min(a.Types) < Gap || slices.Max(a.Types) > Renew:
			problem = "unknown type"
		case !renews && slices.Contains(a.Types, Renew):
			problem = "renewing requires IsRenewAck"
		default:
			previous = a.Last
			continue
		}
		return kafka.Errorf(kafka.InvalidRequest, "acknowledgement of offsets %d to %d: %s", a.First, a.Last, problem)
	}
	return nil
}

// checkOwner returns an error unless owner has locked the offsets. Like Kafka, it
// ignores those below the start offset, which retention may have moved.
func (p *partition) checkOwner(owner *session, a Ack) error {
	foreign := func(s span) bool { return s.lock == nil || s.lock.owner != owner }
	switch beyond := a.Last >= p.end(); {
	case beyond && len(p.spans) > 0:
		return kafka.Errorf(kafka.InvalidRequest, "offset %d has not been delivered", a.Last)
	case beyond || slices.ContainsFunc(p.overlapping(a.First, a.Last+1), foreign):
		return kafka.Errorf(kafka.InvalidRecordState, "the member does not hold offsets %d to %d; its lock may have expired", a.First, a.Last)
	}
	return nil
}

// acknowledge applies a valid acknowledgement, one run of equal types at a time.
func (p *partition) acknowledge(a Ack, renewed *lock) {
	for from := a.First; from <= a.Last; {
		types := a.Types[from-a.First:]
		to := a.Last + 1
		if n := slices.IndexFunc(types, func(t int8) bool { return t != types[0] }); n > 0 {
			to = from + int64(n)
		}
		p.update(from, to, func(s *span) {
			switch types[0] {
			case Renew:
				s.lock = renewed
			case Release:
				p.release(s)
			case Reject:
				p.fail(s, Rejected)
			default:
				p.finish(s)
			}
		})
		from = to
	}
}
