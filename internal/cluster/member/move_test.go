package member

import (
	"testing"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
)

func (b *testBroker) wantMoving(log cluster.LogID, moving, arriving bool) {
	b.c.t.Helper()
	if gotMoving, gotArriving := b.Moving(log); gotMoving != moving || gotArriving != arriving {
		b.c.t.Errorf("broker %d: got moving=%v and arriving=%v, want %v and %v", b.Self(), gotMoving, gotArriving, moving, arriving)
	}
}

func (b *testBroker) timeToAwait(logs ...cluster.LogID) time.Duration {
	start := time.Now()
	b.AwaitMoves(b.c.t.Context(), logs)
	return time.Since(start)
}

func TestMoveLastsFromTheLastAppendToTheLoad(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		log, from, to := c.logLedBy(2), c.brokers[2], c.brokers[3]
		from.calls.SetFault(fault.Fault{Delay: 10 * time.Second})
		to.calls.SetFault(fault.Fault{Delay: time.Second})
		must(t, from.Reassign(t.Context(), pins{log: 3}))
		time.Sleep(instant)
		from.wantMoving(log, false, false) // it has a target, and still accepts appends

		time.Sleep(9500*time.Millisecond - instant)
		from.current.Stopping(storage.Partition{ID: log.Topic, Partition: log.Partition})
		from.wantMoving(log, true, false)
		to.wantMoving(log, false, false)

		time.Sleep(time.Second)
		from.wantMoving(log, true, false)
		to.wantMoving(log, true, true)
		if took := from.timeToAwait(c.logLedBy(1), log); took > instant+time.Second/2 || from.Assignment(log.Topic, log.Partition).Leader != 3 {
			t.Errorf("got %+v after %v, want broker 3 after its load", from.Assignment(log.Topic, log.Partition), took)
		}

		from.calls.SetHook(nil)
		to.calls.SetHook(nil)
		must(t, from.Reassign(t.Context(), pins{log: 2}))
		c.expectAfter(instant/10, even)
		from.wantMoving(log, false, false)
	})
}

func TestLogThatCannotLoadIsAwaitedOnlyAtFirst(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		log, b := c.logLedBy(2), c.brokers[1]
		c.brokers[3].calls.CutOff()
		must(t, b.Reassign(t.Context(), pins{log: 3}))
		time.Sleep(instant)
		if took := b.timeToAwait(log); took < moveWindow-instant || took >= moveWindow {
			t.Errorf("waited %v, want the rest of %v", took, moveWindow)
		}
		c.brokers[3].calls.Restore()
		c.brokers[2].calls.CutOff()
		must(t, b.Reassign(t.Context(), pins{log: 2})) // a second owner does not restart the move
		time.Sleep(instant)
		b.wantMoving(log, false, false)
		c.brokers[2].calls.Restore()
	})
}

func TestFailoverAndFirstLoadAreMoves(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		log, b := c.logLedBy(2), c.brokers[1]
		for _, other := range c.brokers {
			other.calls.SetFault(fault.Fault{Delay: time.Second})
		}
		c.brokers[2].link.CutOff()
		must(t, b.await(t.Context(), func(s *registry.State) bool { return s.Broker(2) == nil }))
		added := Topic{ID: kafka.TopicID{2}, Partitions: 1}
		for _, log := range []cluster.LogID{log, {Topic: added.ID}} {
			if log.Topic == added.ID {
				c.setTopics(orders, added)
				b.wantMoving(cluster.LogID{Topic: added.ID, Partition: 1}, false, false) // it does not exist
			}
			if took := b.timeToAwait(log); took < time.Second || b.State().Leader(log) == cluster.NoBroker {
				t.Errorf("%v: got the leader %d after %v, want one after the load", log, b.State().Leader(log), took)
			}
		}
	})
}

func TestStayIsPartOfTheLeaveTimeout(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		b, start := c.brokers[2], time.Now()
		b.calls.SetFault(fault.Fault{Delay: b.opts.LeaveTimeout - stayAfterHandover/2})
		must(t, b.stop())
		if took := time.Since(start); took != b.opts.LeaveTimeout {
			t.Errorf("stopping took %v, want %v", took, b.opts.LeaveTimeout)
		}
	})
}
