//go:build e2e

package compare

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// maxCompilerShare is the share of one core that the JIT compiler of a warm JVM uses.
const maxCompilerShare = 0.05

// warmUp runs unmeasured rounds until the JVM is warm or -warmup has passed.
func (br *broker) warmUp(round func() (sample, error)) {
	for start := time.Now(); time.Since(start) < *warmup; {
		s, err := round()
		if err != nil {
			fmt.Printf("%s: warm-up failed: %v\n", br.name, err)
		} else if s.compiler.Seconds() <= maxCompilerShare*s.elapsed.Seconds() {
			return
		}
	}
	fmt.Printf("%s: the JIT compiler is still busy after %v (raise -warmup)\n", br.name, *warmup)
}

// compilerTime returns the CPU time of the broker's JIT compiler threads, if it has any.
func (br *broker) compilerTime(b *testing.B) (total time.Duration) {
	threads, err := procfs.AllThreads(br.PID())
	check(b, err)
	for _, thread := range threads {
		if name, _ := thread.Comm(); strings.Contains(name, "CompilerThre") { // other threads may have exited
			stat, err := thread.Schedstat()
			check(b, err)
			total += time.Duration(stat.RunningNanoseconds)
		}
	}
	return total
}
