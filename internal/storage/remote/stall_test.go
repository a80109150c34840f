package remote

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
)

func TestStalledCommitsRejectAppends(t *testing.T) {
	outages := map[string]func(*node){
		"bucket fails": func(n *node) { n.bucket.SetFault(fault.Fault{Outcome: fault.Fail}) },
		"bucket hangs": func(n *node) { n.bucket.SetFault(fault.Fault{Delay: 3 * time.Minute}) },
		"etcd fails":   func(n *node) { n.kv.SetFault(fault.Fault{Outcome: fault.Fail}) },
	}
	for name, begin := range outages {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				n := c.start()
				l, other := n.own(0), n.own(1)
				want := ""
				for range 2 { // the first outage must not raise the limit for the second
					c.commit(l, "a")
					want += "a"
					time.Sleep(time.Minute) // idle time does not count
					begin(n)
					c.send(l, "b")
					time.Sleep(minStall - time.Second)
					last := c.send(l, "c")

					time.Sleep(time.Second + 2*scanInterval)
					equal(c, "append", appendCode(l), kafka.NotEnoughReplicas)
					equal(c, "append to another log", appendCode(other), kafka.NotEnoughReplicas)
					equal(c, "state", kafka.CodeOf(n.Stalled()), kafka.NotEnoughReplicas)
					waited, forEtcd := n.StalledFor()
					equal(c, "seconds of the stall", waited.Truncate(minStall), minStall)
					equal(c, "waits for etcd", forEtcd, name == "etcd fails")
					equal(c, "values during the outage", c.values(l), want)

					time.Sleep(time.Minute)
					n.bucket.SetHook(nil)
					n.kv.SetHook(nil)
					c.must(l.Wait(c.Context(), last))
					time.Sleep(time.Millisecond)
					c.must(n.Stalled())
					want += "bc"
					equal(c, "values after the outage", c.values(l)+c.values(other), want)
				}
			})
		})
	}
}

func TestStallAcceptsDuplicatesAndWorkInProgress(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		produce := func(sequence int32) (storage.Appended, error) {
			return l.Append(record.NewBuilder(record.None).Producer(7, 0, sequence).Add(0, nil, nil).Batch(), time.Now())
		}
		n.bucket.SetFault(fault.Fault{Outcome: fault.Fail})
		_, err := produce(0)
		c.must(err)
		time.Sleep(2 * minStall)

		retry, err := produce(0)
		c.must(err)
		equal(c, "duplicate", retry.Duplicate, true)
		for _, sequence := range []int32{1, 2} { // the second is not out of order for the producer
			_, err = produce(sequence)
			equal(c, "new batch", kafka.CodeOf(err), kafka.NotEnoughReplicas)
		}
		_, err = l.AppendWith(batchOf("a"), time.Now(), storage.AppendOptions{EvenIfStalled: true})
		c.must(err)
		_, err = l.AppendMarker(storage.Marker{ProducerID: 8}, time.Now())
		c.must(err)
	})
}

func TestStallReleasesWaitingProducers(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.Budgets.WAL = 2 << 20
		n := c.start()
		l := n.own(0)
		n.bucket.SetFault(fault.Fault{Outcome: fault.Fail})
		c.send(l, strings.Repeat("x", 2<<20))
		equal(c, "capacity before the stall", n.hasCapacityWithin(minStall-time.Second), false)
		equal(c, "capacity during the stall", n.hasCapacityWithin(2*time.Second), true)
		equal(c, "append", appendCode(l), kafka.NotEnoughReplicas)
	})
}

func TestSlowStoreRejectsNothing(t *testing.T) {
	for _, latency := range []time.Duration{4 * time.Second, 8 * time.Second, 15 * time.Second} {
		simulate(t, func(c *cluster) {
			n := c.start()
			l := n.own(0)
			n.bucket.SetFault(fault.Fault{Delay: latency})
			c.commit(l, "a") // until then, a slow store looks like one that hangs
			for range 300 {
				time.Sleep(250 * time.Millisecond)
				c.send(l, "b")
			}
			c.must(l.Sync(c.Context()))
		})
	}
}
