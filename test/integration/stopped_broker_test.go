package integration

import (
	"errors"
	"runtime"
	"testing"
	"weak"

	"kaasd/internal/broker/brokertest"
	"kaasd/test/harness"
)

// Some tests start over a thousand brokers.
func TestStoppedBrokerIsCollectedBeforeItsTestEnds(t *testing.T) {
	b := brokertest.Start(t)
	stopped := weak.Make(b.Broker)
	b.Stop()
	harness.Eventually(t, func() error {
		runtime.GC()
		if stopped.Value() != nil {
			return errors.New("the stopped broker is still reachable")
		}
		return nil
	})
}
