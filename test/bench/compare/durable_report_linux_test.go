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

// goal is the least ratio of throughput to another broker.
type goal struct {
	broker string
	ratio  float64
}

// goals are by disk and load. They take a baseline without a write-ahead log.
var goals = map[[2]string]goal{
	{fastDisk, "one"}:      {syncingBaseline, 2},
	{fastDisk, "services"}: {"kafka", 1},
	{fastDisk, "keyed"}:    {"kafka", 1},
	{fastDisk, "16k"}:      {"kafka", 1},
	{fastDisk, "1m"}:       {"kafka", 0.9},
	{fastDisk, "crowd"}:    {"kafka", 1},

	{cloudDisk, "one"}:      {syncingBaseline, 2},
	{cloudDisk, "services"}: {syncingBaseline, 12},
	{cloudDisk, "keyed"}:    {syncingBaseline, 3},
	{cloudDisk, "wide"}:     {syncingBaseline, 3},
	{cloudDisk, "16k"}:      {syncingBaseline, 2.3},
	{cloudDisk, "1m"}:       {syncingBaseline, 0.95},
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
		if !strings.HasPrefix(br.name, "kafka") && !strings.HasPrefix(br.name, "baseline") {
			r.addRatios(disk, w, br.name)
		}
	}
}

func (r *durableReport) addRatios(disk string, w workloadResult, broker string) {
	throughput := func(other string) float64 { return w.ratio(broker, other, sample.throughput) }
	p99 := w.ratio(broker, syncingBaseline, sample.p99Millis)
	var verdicts []string
	if g := goals[[2]string{disk, w.name}]; throughput(g.broker) > 0 {
		verdicts = append(verdicts, fmt.Sprintf("%v of %s %s", g.ratio, g.broker, verdict(throughput(g.broker) >= g.ratio)))
	}
	if p99 > 0 {
		verdicts = append(verdicts, "p99 "+verdict(p99 <= 1))
	}
	r.ratios = append(r.ratios, []string{
		disk, w.name, broker, number(throughput("kafka")), number(throughput(syncingKafka)), number(throughput("baseline")),
		number(throughput(syncingBaseline)), number(p99), strings.Join(verdicts, "; "),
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
		table(r.ratios, "Disk", "Load", "Broker", "MB/s to kafka", "to "+syncingKafka, "to baseline", "to "+syncingBaseline,
			"p99 to "+syncingBaseline, "Goals")
}

func (r *durableReport) save(dir string) error {
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "durable.md"), []byte(r.markdown()), 0o644))
}
