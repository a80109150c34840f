package tenantadmin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/ctxtime"
)

const (
	retryAttempts = 20
	retryInterval = 250 * time.Millisecond
)

// retry repeats a step while a broker has not caught up with an earlier one.
func retry(ctx context.Context, step func() error) (err error) {
	for range retryAttempts {
		err = step()
		isEarly := errors.Is(err, errNotVisible) || errors.Is(err, kerr.NonEmptyGroup) ||
			errors.Is(err, kerr.ConcurrentTransactions) || isLoading(err)
		if !isEarly || !ctxtime.Sleep(ctx, retryInterval) {
			break
		}
	}
	return err
}

func isLoading(err error) bool {
	return errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.CoordinatorNotAvailable) ||
		errors.Is(err, kerr.NotCoordinator)
}
