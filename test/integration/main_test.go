// Package integration tests a complete broker through its sockets, with franz-go
// clients and raw requests.
//
// Tests run in parallel unless they measure the memory of the process, saturate the
// CPU or need a port to stay free. SOAK=1 increases the number of repetitions.
package integration

import (
	"flag"
	"os"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	// A local zone other than UTC exposes timestamps that are not converted to UTC.
	time.Local = time.FixedZone("IST", 5*60*60+30*60)
	// Many tests wait for broker timers, so run more of them than there are CPUs.
	// m.Run parses the command line later, so -parallel still takes precedence.
	if err := flag.Set("test.parallel", "12"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// repetitions returns soak if SOAK=1 is set, and normal otherwise.
func repetitions(normal, soak int) int {
	if os.Getenv("SOAK") == "1" {
		return soak
	}
	return normal
}
