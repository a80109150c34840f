// Package integration tests a complete broker through its sockets, with franz-go
// clients and raw requests.
package integration

import (
	"os"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	// A local zone other than UTC exposes timestamps that are not converted to UTC.
	time.Local = time.FixedZone("IST", 5*60*60+30*60)
	os.Exit(m.Run())
}
