package handlers

import (
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
)

// checkLoginLimit rejects a login after too many failures. It runs before the password
// is verified.
func (s *session) checkLoginLimit(user string) *kafka.Error {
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
func (s *session) loginFailed(err error) (result error) {
	user, now := s.sasl.exchange.User(), time.Now()
	if errors.Is(err, errTooManyFailures) {
		warn, suppressed := s.h.loginLimiter.Reject(s.host, user, now)
		s.logLoginFailure(err, user, warn, suppressed)
		return err
	}
	wait, warn, suppressed := s.h.loginLimiter.Fail(s.host, user, now)
	s.logLoginFailure(err, user, warn, suppressed)
	if wait > 0 {
		return errTooManyFailures // indistinguishable from a login that the limiter rejected
	}
	return err
}

// logLoginFailure logs at Warn if the rate limit allows, and otherwise at Debug. Unknown
// user names are omitted, because they may be passwords typed into the wrong field.
func (s *session) logLoginFailure(err error, user string, warn bool, suppressed int) {
	fields := append(s.logFields(), zap.String("mechanism", s.sasl.mechanism), zap.Error(err))
	if !warn {
		s.h.log.Debug("authentication failed", fields...)
		return
	}
	if user != "" && (s.h.userExists(user) || s.staticUsers().Has(user)) {
		fields = append(fields, zap.String("user", user))
	} else {
		fields = append(fields, zap.Bool("unknown_user", true))
	}
	if suppressed > 0 {
		fields = append(fields, zap.Int("suppressed", suppressed))
	}
	s.h.log.Warn("authentication failed", fields...)
}

// userExists reports whether a user is defined, even without usable credentials.
func (h *Handlers) userExists(user string) bool {
	_, inFile := h.Credentials().Users[user]
	return inFile || h.Metadata.Image().HasScram(user)
}
