//go:build !nocluster

package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
)

func TestRetryStartup(t *testing.T) {
	tests := []struct {
		name      string
		err       error
		failures  int
		takes     time.Duration
		recovered bool
	}{
		{"election", context.DeadlineExceeded, 12, 0, true},
		{"stall", context.DeadlineExceeded, 3, storeWait, true},
		{"outage", context.DeadlineExceeded, 100, 0, false},
		{"newer format", registry.ErrFormat, 1, 0, false},
	}
	for _, tt := range tests {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			err := retryStartup(t.Context(), zap.NewNop(), func() error {
				if attempts++; attempts > tt.failures {
					return nil
				}
				time.Sleep(tt.takes)
				return tt.err
			})
			if (err == nil) != tt.recovered {
				t.Errorf("%s: got %v after %d attempts, want success: %t", tt.name, err, attempts, tt.recovered)
			}
		})
	}
}
