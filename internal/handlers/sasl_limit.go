package handlers

import (
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// checkLoginLimit rejects a login after too many failures. It runs before the password
// is verified.
func (s *session) checkLoginLimit(user string) *kafka.Error {
	s.sasl.attempted = true
	wait := s.h.loginLimiter.Wait(s.host, user, time.Now())
	if wait <= 0 {
		return nil
	}
	return errTooManyFailures
}

// errTooManyFailures also applies to unknown users, so it does not reveal whether a user
// exists.
var errTooManyFailures = kafka.Errorf(kafka.SASLAuthenticationFailed,
	"authentication failed: too many failed logins from this address (wait a few seconds before retrying)")

// loginFailed records and logs a failure, and returns the error for the client.
func (s *session) loginFailed(err error) error {
	user, now := s.sasl.exchange.User(), time.Now()
	s.reportLoginFailure(err, user, now)
	switch {
	case !s.sasl.attempted:
		// A malformed login, such as one without a password, is no guess. The limit per user does not
		// stop its retries, so counting them would block everyone at the address.
	case errors.Is(err, errTooManyFailures):
		s.h.loginLimiter.Reject(s.host, user, now)
	default:
		wait, _, _ := s.h.loginLimiter.Fail(s.host, user, now)
		if wait > 0 {
			return errTooManyFailures // indistinguishable from a login that the limiter rejected
		}
	}
	return err
}

// reportLoginFailure logs at Warn if the rate limit allows, and otherwise at Debug. Each existing
// user has its own limit, so that one user's retries do not hide the others behind a proxy. Unknown
// user names are omitted, because they may be passwords typed into the wrong field.
func (s *session) reportLoginFailure(err error, user string, now time.Time) {
	subject := ""
	who := zap.Bool("unknown_user", true)
	if user != "" && (s.h.userExists(user) || s.staticUsers().Has(user)) {
		subject = user
		who = zap.String("user", user)
	}
	s.noteFailedLogin(subject, s.activity.ClientID, err)
	fields := append(s.logFields(), zap.String("mechanism", s.sasl.mechanism), zap.Error(err), who)
	suppressed, ok := s.h.loginLog.Allow(kafka.Network(s.addr).String(), subject, now)
	if !ok {
		s.h.log.Debug("authentication failed", fields...)
		return
	}
	s.h.log.Warn("authentication failed", append(fields, limit.Suppressed(suppressed))...)
}

// userExists reports whether a user is defined, even without usable credentials.
func (h *Handlers) userExists(user string) bool {
	_, inFile := h.Credentials().Users[user]
	return inFile || h.Metadata.Image().HasScram(user)
}
