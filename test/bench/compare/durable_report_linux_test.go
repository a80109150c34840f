//go:build e2e

package compare

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"kaasd/test/harness"
)

// goals are the least shares of the floor's throughput, by disk and load. The floor writes each byte once. kaasd
// writes small batches twice, so a disk's bandwidth bounds "keyed" to half of it.
var goals = map[[2]string]float64{
	{fastDisk, "one"}: 0.85, {fastDisk, "services"}: 0.75, {fastDisk, "keyed"}: 0.40,
	{fastDisk, "16k"}: 0.65, {fastDisk, "1m"}: 0.85, {fastDisk, "crowd"}: 0.75,

	{cloudDisk, "one"}: 0.95, {cloudDisk, "services"}: 0.60, {cloudDisk, "keyed"}: 0.48, {cloudDisk, "16k"}: 0.62,
}

// durableReport holds the table rows of BenchmarkDurable so far.
type durableReport struct{ figures, ratios [][]string }

func (s sample) writesPerSecond() float64  { return float64(s.writes) / s.elapsed.Seconds() }
func (s sample) flushesPerSecond() float64 { return float64(s.flushes) / s.elapsed.Seconds() }

func (r *durableReport) add(disk string, w workloadResult) {
	for _, br := range w.brokers {
		cell := func(metric func(sample) float64) string { return number(w.median(br.name, metric)) }
		r.figures = append(r.figures, []string{
			disk, w.name, br.label(), cell(sample.throughput), w.spread(br.name, sample.throughput),
			cell(sample.p50Millis), cell(sample.p99Millis), cell(sample.cpuPerGB),
			cell(sample.writesPerSecond), cell(sample.flushesPerSecond),
		})
		if !strings.HasPrefix(br.name, "kafka") && br.name != "baseline" && br.name != floor {
			r.addRatios(disk, w, br.name)
		}
	}
}

func (r *durableReport) addRatios(disk string, w workloadResult, broker string) {
	throughput := func(other string) float64 { return w.ratio(broker, other, sample.throughput) }
	p99 := func(other string) float64 { return w.ratio(broker, other, sample.p99Millis) }
	goal := ""
	if share, ok := goals[[2]string{disk, w.name}]; ok && throughput(floor) > 0 {
		goal = fmt.Sprintf("%v of the floor %s", share, verdict(throughput(floor) >= share))
	}
	r.ratios = append(r.ratios, []string{
		disk, w.name, broker, number(throughput(floor)), number(throughput("kafka")), number(throughput(syncingKafka)),
		number(throughput("baseline")), number(p99(floor)), number(p99("baseline")), goal,
	})
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

func (r *durableReport) markdown() string {
	return fmt.Sprintf("Measured with `-rounds %d -length %v -warmup %v -max-mb %d -file-system %s -flush %v`",
		*rounds, *length, *warmup, *maxMB, *fileSystem, *flushTime) +
		fmt.Sprintf(" on %d cores (%s), with Apache Kafka %s.\n", runtime.NumCPU(), cpuModel(), harness.KafkaVersion) +
		table(r.figures, "Disk", "Load", "Broker", "MB/s", "Range of MB/s", "p50 ms", "p99 ms", "CPU s/GB", "Writes/s", "Flushes/s") +
		"\nMedians of the ratios within each round:\n" +
		table(r.ratios, "Disk", "Load", "Broker", "MB/s to floor", "to kafka", "to "+syncingKafka, "to baseline",
			"p99 to floor", "to baseline", "Goal")
}

func (r *durableReport) save(dir string) error {
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "durable.md"), []byte(r.markdown()), 0o644))
}
