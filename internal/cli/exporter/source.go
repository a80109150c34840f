package exporter

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// source is the Kafka client of one polling goroutine.
type source struct {
	options   Options
	subject   string // in notes
	forStatus bool

	cluster  *client.Cluster // nil before the first login
	suspect  bool            // the last poll got no response, or its login failed
	lastCode int             // exit.Code of the last report
}

func (s *source) mustConnect() bool { return s.cluster == nil || s.suspect }

// poll calls read with a client. It replaces a suspect one, whose password may be outdated or whose
// connection may have left the status allowance.
func (s *source) poll(ctx context.Context, read func(context.Context, *client.Cluster) error) error {
	if s.mustConnect() {
		fresh, err := s.options.Connect(ctx, s.forStatus)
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
	return err
}

// report notes the result of a poll if its kind has changed.
func (s *source) report(ctx context.Context, err error) {
	if ctx.Err() != nil || exit.Code(err) == s.lastCode {
		return
	}
	s.lastCode = exit.Code(err)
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
