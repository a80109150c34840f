//go:build e2e

package bench

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
)

// BenchmarkTopicCopy reports the speed of a verified copy as a ratio to that of perf produce.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18:
// the ratio is 0.44 to 0.62. The peak RSS is 100 MiB from a backup and 125 MiB from a broker, for 512 MiB
// of records as for 2 GiB. The command runs with GOGC=300 unless that is set. GOGC=100 keeps it below
// 90 MiB, for about 13% more CPU time.
func BenchmarkTopicCopy(b *testing.B) {
	for _, size := range []string{"512MiB", "2GiB"} {
		b.Run(size, func(b *testing.B) {
			broker := harness.RunSingleNode(b)
			run := func(format string, args ...any) (seconds, peakMiB float64) {
				command := fmt.Sprintf(format, args...) + " --bootstrap-server " + broker.Address
				began := time.Now()
				p, err := harness.Start(harness.Command(broker.Binary, strings.Fields(command)...))
				harness.Must(b, err)
				for !p.Exited() {
					usage, _ := p.Usage() // fails once it has exited
					peakMiB = max(peakMiB, float64(usage.PeakResident>>20))
					time.Sleep(10 * time.Millisecond)
				}
				harness.Must(b, p.Wait())
				return time.Since(began).Seconds(), peakMiB
			}
			for b.Loop() {
				run("topic create t --partitions 4")
				producing, _ := run("perf produce --topic t --batch-size 1MB --bytes %s", size)
				b.ReportMetric(producing, "produce-s")
				backup := filepath.Join(b.TempDir(), "backup")
				harness.Run(b, harness.Command(broker.Binary, "storage", "backup", backup, "--data-dir", broker.DataDir))
				for flag, source := range map[string]string{"backup": backup, "bootstrap": broker.Address} {
					copying, peak := run("topic copy t --to copy --from-%s %s", flag, source)
					b.ReportMetric(producing/copying, flag+"-ratio")
					b.ReportMetric(peak, flag+"-MiB")
					run("topic delete copy --yes")
				}
				run("topic delete t --yes")
			}
		})
	}
}
