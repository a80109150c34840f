//go:build !nocluster

package provision

import (
	"flag"
	"testing"
)

// A recovery in real time sleeps for heartbeatWait, so more tests run at once than there are CPUs.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	m.Run()
}
