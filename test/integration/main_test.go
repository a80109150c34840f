// Package integration tests a complete broker through its sockets, with franz-go
// clients and raw requests.
//
// Tests run in parallel unless they measure the memory of the process, saturate the
// CPU or need a port to stay free. SOAK=1 increases the number of repetitions.
package integration

import (
	"context"
	"errors"
	"flag"
	"net"
	"os"
	"testing"
	"time"

	"kaasd/test/soak"
)

func TestMain(m *testing.M) {
	if os.Getenv(runAsKaasd) != "" {
		os.Exit(kaasdMain())
	}
	// A local zone other than UTC exposes timestamps that are not converted to UTC.
	time.Local = time.FixedZone("IST", 5*60*60+30*60)
	// The broker resolves the names of IP quota entities. Use only the hosts file, so
	// that no test depends on a DNS server.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("DNS is disabled in tests")
	}}
	// Many tests wait for broker timers, so run more of them than there are CPUs.
	// m.Run parses the command line later, so -parallel still takes precedence.
	if err := flag.Set("test.parallel", "12"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// repetitions returns inSoak if SOAK is set, and normal otherwise.
func repetitions(normal, inSoak int) int {
	if soak.On {
		return inSoak
	}
	return normal
}

// scaled returns n, or n/8 with -short. The race detector runs with -short: it needs
// the same code paths, and leaves checks that depend on volume to the normal run.
func scaled(n int) int {
	if testing.Short() {
		return n / 8
	}
	return n
}
