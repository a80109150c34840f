package member

import (
	"regexp"
	"testing"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/health"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
)

func (c *testCluster) wantVerdict(id kafka.BrokerID, pattern string) {
	c.t.Helper()
	if got := health.Combine(c.brokers[id].Faults()).Text; !regexp.MustCompile("^" + pattern + "$").MatchString(got) {
		c.t.Errorf("broker %d: got the verdict %q, want %q", id, got, pattern)
	}
}

func TestCrashedBrokerIsDownUntilItReturns(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.brokers[2].crash()
		time.Sleep(36 * time.Second)
		c.wantVerdict(1, "broker 2 has been down for 35s: [^;]*")

		c.brokers[1].link.CutOff() // which makes it read the state anew
		time.Sleep(time.Second)
		c.brokers[1].link.Restore()
		time.Sleep(3 * lease)
		c.wantVerdict(1, "broker 2 has been down for [^;]*")

		c.start(2)
		time.Sleep(instant)
		c.wantVerdict(1, "healthy")
		c.brokers[2].crash()
		time.Sleep(lease)
		c.brokers[3].State().Down[2] = time.Now().Add(-registry.DownMemory)
		c.wantVerdict(3, "healthy")
	})
}

func TestRollAndScaleInAreHealthy(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		watch := func(event func()) {
			done := make(chan struct{})
			go func() {
				defer close(done)
				event()
				time.Sleep(2 * leaderGrace)
			}()
			for {
				for id := range kafka.BrokerID(3) {
					c.locked(func() { c.wantVerdict(id+1, "healthy") })
				}
				select {
				case <-done:
					return
				case <-time.After(50 * time.Millisecond):
				}
			}
		}
		for id := range kafka.BrokerID(3) {
			watch(func() { _ = c.brokers[id+1].stop() })
			watch(func() { c.start(id + 1) })
		}
	})
}

func TestStopDuringAnOutageOfTheWatchIsNoCrash(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.brokers[3].link.CutOff()
		time.Sleep(2 * lease)
		must(t, c.brokers[2].stop())
		c.brokers[3].link.Restore()
		time.Sleep(2 * lease)
		c.wantVerdict(3, "healthy")
	})
}

func TestLostLeaseNamesItsCause(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.brokers[2].link.CutOff()
		time.Sleep(lease + 20*time.Second)
		c.wantVerdict(2, `the lease has been lost for 2\ds on broker 2: cannot write to etcd`)
		c.brokers[2].link.Restore()
		time.Sleep(lease)
		c.wantVerdict(2, "healthy")

		c.brokers[3].loseStore()
		time.Sleep(4 * lease)
		c.wantVerdict(3, `the lease has been lost for \d+s on broker 3: cannot reach the bucket`)
		c.wantVerdict(1, "broker 3 has been down [^;]*")
	})
}

func TestLogWithoutLeaderIsAFaultAfterItsGrace(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		must(t, c.brokers[3].stop())
		damaged := c.logLedBy(2)
		c.brokers[1].calls.SetHook(func(log cluster.LogID) (f fault.Fault) {
			if log == damaged {
				f.Outcome = fault.Fail
			}
			return f
		})
		go c.brokers[2].stop()
		time.Sleep(leaderGrace - time.Second)
		c.wantVerdict(1, "healthy")
		time.Sleep(3 * time.Second)
		c.wantVerdict(1, `1 partition has had no leader for 1\ds`)
	})
}
