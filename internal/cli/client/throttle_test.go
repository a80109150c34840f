package client

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestThrottleExtendsATimeoutButNotACancellation(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{timeout: time.Minute + timeout, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			pipe, _ := net.Pipe()
			conn := throttledConn{pipe, &throttles{}}
			conn.throttles.OnBrokerThrottle(kgo.BrokerMetadata{}, time.Minute, true)
			conn.throttles.OnBrokerThrottle(kgo.BrokerMetadata{}, time.Second, true)
			start := time.Now()
			_ = conn.SetReadDeadline(start.Add(limit))
			_, err := conn.Read(make([]byte, 1))
			if got := time.Since(start); got != want || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("got %v after %v, want a timeout after %v", err, got, want)
			}
		})
	}
}

func TestRetriesOfAMutationEnd(t *testing.T) {
	for throttle, want := range map[time.Duration]time.Duration{time.Second: mutationTimeout + time.Second, time.Minute: 0} {
		synctest.Test(t, func(t *testing.T) {
			c := Cluster{throttles: &throttles{}}
			start := time.Now()
			err := c.retryMutation(t.Context(), func() error {
				c.throttles.OnBrokerThrottle(kgo.BrokerMetadata{}, throttle, true)
				return kerr.ThrottlingQuotaExceeded
			})
			if got := time.Since(start); got != want || !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
				t.Errorf("got %v after %v, want the rejection after %v", err, got, want)
			}
		})
	}
}
