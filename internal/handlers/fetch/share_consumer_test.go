package fetch_test

import (
	"testing"
	"testing/synctest"

	. "kaasd/internal/handlers/handlerstest"
)

// runShare runs a test in virtual time, with the coordinator's timers.
func runShare(t *testing.T, test func(*testing.T, *ShareFixture), opts ...func(*Setup)) {
	synctest.Test(t, func(t *testing.T) {
		r := &ShareFixture{Fixture: NewFixture(t, opts...)}
		r.ID = r.Topic("t", 1).ID
		r.Configure("share.auto.offset.reset", "earliest")
		go func() { _ = r.Coordinator.Run(t.Context()) }()
		test(t, r)
	})
}
