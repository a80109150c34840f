package member

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/test/soak"
)

// moment is enough for anything that waits for no timer.
const moment = 5 * time.Millisecond

var withoutSecond = counts{1: 3, 3: 3}

// wantEvictions also checks that each was logged once, and that no challenge is left.
func (c *testCluster) wantEvictions(want int) {
	c.t.Helper()
	counted := 0
	for _, b := range c.brokers {
		counted += int(testutil.ToFloat64(b.metrics.evictions))
	}
	logged := c.warnings.FilterMessageSnippet("evicted").Len()
	if left := c.state().Challenges; counted != want || logged != want || len(left) > 0 {
		c.t.Errorf("got %d counted and %d logged evictions and the challenges %v, want %d and none", counted, logged, left, want)
	}
}

// wantSuspected checks what brokers 1 and 3 tell clients about each log, while broker 2 is registered.
func (c *testCluster) wantSuspected(suspected bool) {
	c.t.Helper()
	for log, o := range c.state().Owners {
		want := o.Broker
		if suspected && o.Broker == 2 {
			want = cluster.NoBroker
		}
		for _, b := range []*testBroker{c.brokers[1], c.brokers[3]} {
			b.wantMoving(log, want == cluster.NoBroker, false)
			if got := b.Assignment(log.Topic, log.Partition).Leader; got != want {
				c.t.Errorf("broker %d: got the leader %d for %v, want %d", b.Self(), got, log, want)
			}
		}
	}
}

func (b *testBroker) delayEtcd(method kvtest.Method, d time.Duration) {
	b.link.SetHook(func(call kvtest.Call) (f fault.Fault) {
		if call.Method == method {
			f.Delay = d
		}
		return f
	})
}

func TestCrashedBrokerIsEvicted(t *testing.T) {
	for _, cause := range []peer.Outcome{peer.Refused, peer.Replaced} {
		for victim, want := range map[kafka.BrokerID]counts{1: {2: 3, 3: 3}, 2: withoutSecond} {
			simulate(t, func(t *testing.T, c *testCluster) {
				time.Sleep(5 * holdTime / 2)
				b := c.brokers[victim]
				b.link.CutOff()
				b.disconnect(peer.Closed, peer.Closed) // its listener is still dying
				time.Sleep(redialDelay + moment)
				b.disconnect(peer.Closed, cause)
				c.expectAfter(answerTime, even)
				c.expectAfter(redialDelay, want)
				c.wantEvictions(1)
				if c.warnings.FilterField(zap.Int32("broker", int32(victim))).FilterField(zap.String("cause", string(cause))).Len() != 1 {
					t.Errorf("got %v, want a warning with the broker and the cause", c.warnings.All())
				}

				c.start(victim) // waits for no lease, and is watched anew
				c.expectAfter(instant, even)
				c.brokers[victim].crash()
				c.expectAfter(instant, want)
			})
		}
	}
}

func TestDeadLeaderIsNotNamedAgain(t *testing.T) {
	// With the longer delay, broker 1 has evicted the suspect before broker 3 can challenge it.
	for _, delay := range []time.Duration{moment, instant} {
		simulate(t, func(t *testing.T, c *testCluster) {
			log, b := c.logLedBy(2), c.brokers[3]
			b.link.SetFault(fault.Fault{Delay: delay})
			c.brokers[2].crash()
			time.Sleep(moment)
			c.wantSuspected(true)
			took := b.timeToAwait(log)
			if got := b.Assignment(log.Topic, log.Partition).Leader; got != 1 && got != 3 {
				t.Errorf("got the leader %d after %v, want a live one", got, took)
			}
		})
	}
}

func TestBrokerKeepsItsLeaseWithoutEvidence(t *testing.T) {
	for name, tt := range map[string]struct {
		open, later  peer.Outcome
		suspectedFor time.Duration
	}{
		"paused, or its machine is lost":   {peer.Silent, peer.Silent, 0},
		"refused only after a timeout":     {peer.Silent, peer.Refused, 0},
		"its address vanishes with it":     {peer.Closed, peer.Silent, moveWindow},
		"a proxy accepts every dial":       {peer.Closed, peer.Closed, (maxDials - 1) * redialDelay},
		"the next dial succeeds":           {peer.Closed, peer.Answered, 0},
		"the next call gets an HTTP error": {peer.Closed, peer.Rejected, 0},
	} {
		for _, length := range []time.Duration{lease, time.Minute} {
			t.Run(fmt.Sprint(name, "/", length), func(t *testing.T) {
				simulateWithLease(t, length, func(t *testing.T, c *testCluster) {
					c.brokers[2].link.CutOff()
					c.brokers[2].disconnect(tt.open, tt.later)
					time.Sleep(moment)
					c.wantSuspected(tt.suspectedFor > 0)
					time.Sleep(tt.suspectedFor)
					c.wantSuspected(false)
					c.expectAfter(length-time.Second-tt.suspectedFor, even)
					c.expectAfter(time.Second, withoutSecond)
					c.wantEvictions(0)
				})
			})
		}
	}
}

func TestRefusedBrokerAnswersInEtcd(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		before := c.state().Revision
		c.brokers[2].disconnect(peer.Closed, peer.Refused)
		time.Sleep(moment)
		c.wantSuspected(false)
		answered := c.state().Revision
		c.expectAfter(10*lease, even)
		c.wantEvictions(0)
		if last := c.state().Revision; answered == before || last != answered {
			t.Errorf("got the revisions %d, %d and %d, want challenges only at first", before, answered, last)
		}
	})
}

func TestAnswerCountsBeforeTheChallengerSeesIt(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.brokers[1].delayEtcd(kvtest.Watch, time.Second)
		c.brokers[2].disconnect(peer.Closed, peer.Refused)
		c.expectAfter(lease, even)
		c.wantEvictions(0)
	})
}

func TestResponseEndsASuspicion(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.brokers[2].crash()
		time.Sleep(answerTime / 2)
		c.brokers[2].reconnect()
		time.Sleep(redialDelay + moment)
		c.wantSuspected(false)
		c.expectAfter(moveWindow, even)
		c.wantEvictions(0)
	})
}

func TestFlappingLinkMakesOneSuspicionPerLease(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		for flap := range 7 {
			c.brokers[2].disconnect(peer.Closed, peer.Closed)
			time.Sleep(moment)
			c.wantSuspected(flap%3 == 0)
			c.brokers[2].reconnect()
			c.expectAfter(lease/3, even)
		}
	})
}

func TestCallIsReopenedAtOnceAfterManyTimeouts(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		for range 10 {
			time.Sleep(lease)
			c.brokers[2].disconnect(peer.Silent, peer.Answered)
		}
		time.Sleep(instant)
		c.brokers[2].crash()
		c.expectAfter(instant, withoutSecond)
	})
}

func TestSlowEtcdEvictsNoLiveBroker(t *testing.T) {
	for _, delay := range []time.Duration{150 * time.Millisecond, 400 * time.Millisecond, time.Second, 2200 * time.Millisecond} {
		simulate(t, func(t *testing.T, c *testCluster) {
			for _, b := range c.brokers {
				b.link.SetFault(fault.Fault{Delay: delay})
			}
			c.expectAfter(lease, even)
			c.wantSuspected(false)
			c.brokers[2].disconnect(peer.Closed, peer.Refused)
			time.Sleep(moveWindow + moment)
			c.wantSuspected(false)
			c.expectAfter(2*lease, even)
			c.wantEvictions(0)
		})
	}
}

// A challenge takes one write, and its answer gets the time of three more.
func TestSlowEtcdLeavesACrashToTheLease(t *testing.T) {
	for delay, want := range map[time.Duration]struct{ evictions, warnings int }{moveWindow / 8: {1, 0}, moveWindow / 4: {0, 2}} {
		simulate(t, func(t *testing.T, c *testCluster) {
			for _, b := range c.brokers {
				b.delayEtcd(kvtest.Txn, delay)
			}
			c.brokers[2].crash()
			c.expectAfter(2*lease, withoutSecond)
			c.wantEvictions(want.evictions)
			if got := c.warnings.FilterMessageSnippet("too slow").FilterField(zap.Int32("broker", 2)).Len(); got != want.warnings {
				t.Errorf("writes of %v: got %d warnings of a slow etcd, want %d", delay, got, want.warnings)
			}
		})
	}
}

func TestUndecidedChallengeIsWithdrawn(t *testing.T) {
	for name, f := range map[string]fault.Fault{
		"slow":       {Delay: time.Second},
		"absent":     {Delay: 3 * time.Second, Outcome: fault.Fail},
		"lost reply": {Outcome: fault.LoseReply},
		"late write": {Delay: 3 * time.Second, Outcome: fault.ApplyLate},
	} {
		t.Run(name, func(t *testing.T) {
			simulateWithLease(t, time.Minute, func(t *testing.T, c *testCluster) {
				for _, b := range c.brokers {
					b.link.SetFault(f)
				}
				c.brokers[2].crash()
				time.Sleep(moveWindow + moment)
				c.wantSuspected(false)
				for _, b := range c.brokers {
					b.link.SetHook(nil)
				}
				c.expectAfter(10*time.Second, even)
				c.wantEvictions(0)
			})
		})
	}
}

func TestBrokerThatNeverAnsweredIsNotSuspected(t *testing.T) {
	// The first is a release without the call, and the others have a wrong cluster.advertise.
	for _, outcome := range []peer.Outcome{peer.Rejected, peer.Refused, peer.Replaced} {
		simulate(t, func(t *testing.T, c *testCluster) {
			must(t, c.brokers[2].stop())
			b := c.start(2)
			b.disconnect(outcome, outcome)
			c.expectAfter(lease+instant, even)
			b.crash()
			time.Sleep(moment)
			c.wantSuspected(false)
			c.expectAfter(lease-time.Second, even)
			c.expectAfter(time.Second, withoutSecond)
			c.wantEvictions(0)
		})
	}
}

func TestCleanStopMakesNoSuspect(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		incarnation := c.state().Broker(2).Incarnation
		c.brokers[3].delayEtcd(kvtest.Watch, instant) // it sees the connection end before the registration
		must(t, c.brokers[2].stop())
		time.Sleep(moment)
		if !c.brokers[3].suspectedAt(incarnation).IsZero() {
			t.Error("the stopped broker is suspected")
		}
		c.expectAfter(lease, withoutSecond)
		if c.warnings.Len() > 0 {
			t.Errorf("got the warnings %v, want none", c.warnings.All())
		}
	})
}

func TestBrokerThatCrashesInItsHandoverIsEvicted(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		b := c.brokers[2]
		b.calls.CutOff()
		stopped := make(chan error)
		go func() { stopped <- b.stop() }()
		time.Sleep(instant)
		b.crash()
		c.expectAfter(instant, withoutSecond)
		must(t, <-stopped)
	})
}

func TestOnlyBrokerWaitsForItsPredecessor(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		must(t, c.brokers[1].stop())
		must(t, c.brokers[3].stop())
		c.brokers[2].crash()
		start := time.Now()
		<-c.start(2).Joined()
		if took := time.Since(start); took < lease-time.Second {
			t.Errorf("joined after %v, want the rest of the lease", took)
		}
		c.expectAfter(instant, counts{2: 6})
	})
}

func TestEvictedLiveBrokerRegistersAgain(t *testing.T) {
	for _, outage := range []time.Duration{time.Second, lease - time.Second} {
		simulate(t, func(t *testing.T, c *testCluster) {
			b := c.brokers[2]
			fence := b.session.Load().fence()
			b.crash()
			c.expectAfter(outage, withoutSecond)
			if want := outage == time.Second; b.Serving() != want || c.holds(fence) {
				t.Errorf("after %v: got serving=%t and fence=%t, want %t and false", outage, b.Serving(), c.holds(fence), want)
			}
			b.link.Restore() // its lease is still alive
			c.expectAfter(instant, even)
		})
	}
}

// Unlike in TestRandomFaults, etcd works, so exactly the crashed brokers must lose their registration.
func TestRandomCrashesAndFalseSuspicions(t *testing.T) {
	for seed := range soak.Runs(10, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *testCluster) {
				r := rand.New(rand.NewPCG(seed, 0))
				for range 10 {
					before, crashed := c.state(), kafka.BrokerID(r.IntN(5))
					for _, registered := range before.Brokers {
						b := c.brokers[registered.ID]
						b.link.SetHook(fault.Random[kvtest.Call](r.Uint64(), 0, answerTime/8))
						if b.Self() == crashed {
							b.crash()
						} else {
							b.disconnect(peer.Closed, outcomes[r.IntN(len(outcomes))])
						}
						time.Sleep(time.Duration(r.Int64N(int64(answerTime))))
					}
					time.Sleep(time.Second)
					for _, b := range before.Brokers {
						evicted := c.state().Registration(b.Incarnation) == nil
						if evicted != (b.ID == crashed) {
							t.Fatalf("got evicted=%t for broker %d, but %d has crashed", evicted, b.ID, crashed)
						}
						if evicted {
							must(t, c.brokers[b.ID].stop())
							c.start(b.ID)
						}
						c.brokers[b.ID].reconnect()
					}
					c.expectAfter(2*lease, even)
				}
			})
		})
	}
}

var outcomes = []peer.Outcome{peer.Answered, peer.Rejected, peer.Silent, peer.Closed, peer.Refused, peer.Replaced}
