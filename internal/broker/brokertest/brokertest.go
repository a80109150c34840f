// Package brokertest runs a complete broker inside a test, like net/http/httptest. The
// broker listens on free loopback ports and stops when the test ends.
package brokertest

import (
	"context"
	"sync"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/config"
	"kaasd/internal/server"
)

// Broker is a running broker.
type Broker struct {
	*broker.Broker
	Plain   string // host:port of the PLAINTEXT listener
	SASL    string // host:port of the SASL_PLAINTEXT listener
	SSL     string // host:port of the SSL listener, if an option adds one
	SASLSSL string // host:port of the SASL_SSL listener, if an option adds one
	HTTP    string // host:port of the HTTP endpoints

	*stopper
}

// stopper is all that the test's cleanup keeps, so that a stopped broker can be collected.
type stopper struct {
	t    testing.TB
	once sync.Once
	stop func() error // nil once it has run
}

// Stop shuts the broker down gracefully and fails the test on error. It may be called
// repeatedly.
func (s *stopper) Stop() {
	if err := s.TryStop(); err != nil {
		s.t.Errorf("stop broker: %v", err)
	}
}

// TryStop is like Stop but returns the error. It returns nil if the broker was
// already stopped.
func (s *stopper) TryStop() (err error) {
	s.once.Do(func() {
		err = s.stop()
		s.stop = nil
	})
	return err
}

// Start runs a broker until the test ends. By default it stores data in memory. The
// options modify its configuration, in order.
func Start(t testing.TB, options ...func(*broker.Config)) *Broker {
	t.Helper()
	return StartLogged(t, zap.NewNop(), options...)
}

// StartLogged is like Start with a logger.
func StartLogged(t testing.TB, log *zap.Logger, options ...func(*broker.Config)) *Broker {
	t.Helper()
	b, err := Try(t, log, options...)
	if err != nil {
		t.Fatalf("start broker: %v", err)
	}
	return b
}

// Try is like StartLogged but returns the startup error.
func Try(t testing.TB, log *zap.Logger, options ...func(*broker.Config)) (*Broker, error) {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = config.InMemory
	cfg.HTTP.Listen = "127.0.0.1:0"
	cfg.SASLMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}
	cfg.Listeners = []server.Listener{
		{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:0", Host: "127.0.0.1"},
		{Name: "SASL_PLAINTEXT", Protocol: server.SASLPlaintext, Address: "127.0.0.1:0", Host: "127.0.0.1"},
	}
	for _, option := range options {
		option(&cfg)
	}
	b, err := broker.New(cfg, log)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	runErr := make(chan error, 1)
	go func() { runErr <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-runErr:
		cancel()
		return nil, err
	}
	started := &Broker{Broker: b, stopper: &stopper{t: t, stop: func() error {
		cancel()
		return <-runErr
	}}}
	t.Cleanup(started.stopper.Stop)
	for _, l := range b.Listeners() {
		*started.addressField(l.Protocol) = l.Address
	}
	if addr := b.HTTPAddr(); addr != nil {
		started.HTTP = addr.String()
	}
	return started, nil
}

// addressField returns the field that holds the address of a listener with protocol p.
func (b *Broker) addressField(p server.Protocol) *string {
	switch p {
	case server.SASLPlaintext:
		return &b.SASL
	case server.SSL:
		return &b.SSL
	case server.SASLSSL:
		return &b.SASLSSL
	}
	return &b.Plain
}
