package exporter

import (
	"context"
	"errors"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// source is the Kafka client of one polling goroutine.
type source struct {
	options   Options
	subject   string // in notes
	forStatus bool

	cluster    *client.Cluster // nil before the first login
	suspect    bool            // the last poll got no response, or its login failed
	lastReason string          // of the last report; empty after a success
}

func (s *source) mustConnect() bool { return s.cluster == nil || s.suspect }

// poll calls read with a client. It replaces a suspect one, whose password may be outdated or whose
// connection may have left the status allowance.
func (s *source) poll(ctx context.Context, read func(context.Context, *client.Cluster) error) error {
	var connectErr error
	if s.mustConnect() {
		fresh, err := s.options.Connect(ctx, s.forStatus)
		connectErr = err
		// If only the bootstrap server is down, the old client still knows the other brokers.
		keepsOld := s.cluster != nil && exit.Code(err) == exit.Unreachable
		if !keepsOld {
			s.close()
			if err != nil {
				return err
			}
			s.cluster = fresh
		}
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	err := read(ctx, s.cluster)
	s.suspect = exit.Code(err) == exit.Unreachable || errors.Is(err, kerr.SaslAuthenticationFailed)
	if exit.Code(err) == exit.Unreachable && connectErr != nil {
		// The login diagnoses a listener that now needs TLS, where the old client only times out.
		return connectErr
	}
	return err
}

// numbers matches what varies between two errors with one reason, such as a local port or a duration.
var numbers = regexp.MustCompile(`[\d.]+`)

// report notes the result of a poll if its reason has changed.
func (s *source) report(ctx context.Context, err error) {
	var reason string
	if err != nil {
		reason = numbers.ReplaceAllString(err.Error(), "0")
	}
	if ctx.Err() != nil || reason == s.lastReason {
		return
	}
	s.lastReason = reason
	if err != nil {
		s.options.Notef("warning: %s is missing or incomplete: %v", s.subject, err)
	} else {
		s.options.Notef("%s is complete again", s.subject)
	}
}

func (s *source) close() {
	if s.cluster != nil {
		s.cluster.Close()
		s.cluster = nil
	}
}
