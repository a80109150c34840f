// Package kaasdtest runs a kaasd broker inside a Go test, like net/http/httptest.
//
// The module has no public address. Require it from a checkout:
//
//	require kaasd v0.0.0
//	replace kaasd => ../kaasd
//
// example_test.go tests an application under throttling.
package kaasdtest

import (
	"net"
	"slices"
	"strconv"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/version"
)

var defaults = []string{"data.dir=" + config.InMemory, "listeners=PLAINTEXT://127.0.0.1:0", "http.listen=127.0.0.1:0"}

// Broker is a running broker.
type Broker struct {
	Addr string // host:port of the first Kafka listener
	URL  string // of the HTTP endpoints, such as http://127.0.0.1:40123; empty if they are disabled

	running *brokertest.Broker
}

// Start runs a broker until the test ends. By default it keeps its data in memory and listens on
// free loopback ports. Its warnings go to the test's log. A broker that has stopped by itself, as after
// a failed flush of its disk, fails the test.
//
// Each setting is KEY=VALUE, with a key from docs/reference/settings.md, such as
// "quota.model=kafka". An unknown or invalid one fails the test. Start reads no environment
// variable, and no file that the settings do not name.
func Start(t testing.TB, settings ...string) *Broker {
	t.Helper()
	cfg, err := config.LoadPairs(slices.Concat(defaults, settings))
	if err != nil {
		t.Fatalf("kaasdtest: %v", err)
	}
	cfg.Build.Version = version.Current
	level := zap.NewAtomicLevelAt(zap.WarnLevel)
	if cfg.SetBy("log.level") != "" {
		_ = level.UnmarshalText([]byte(cfg.LogLevel)) // LoadPairs has validated it
	}
	running := brokertest.StartLogged(t, zaptest.NewLogger(t, zaptest.Level(level)), func(c *broker.Config) { *c = cfg.Broker })
	first := running.Listeners()[0]
	b := &Broker{Addr: first.Address, running: running}
	if first.Host != "" {
		b.Addr = net.JoinHostPort(first.Host, strconv.Itoa(first.Port))
	}
	if running.HTTP != "" {
		b.URL = "http://" + running.HTTP
	}
	return b
}

// Close stops the broker before the test ends, and returns once its goroutines have exited.
// It may be called repeatedly.
func (b *Broker) Close() { b.running.Stop() }
