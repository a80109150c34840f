//go:build e2e

package compare

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/test/harness"
)

// report holds the results so far.
type report struct {
	brokers                      []string
	shared, fixedRate, saturated []workloadResult
	bystanders, readers          []workloadResult
	footprints                   []footprint
	accuracy, slowDisk           [][]string // table rows
}

type workloadResult struct {
	workload
	brokers []brokerResult
}

type brokerResult struct {
	name         string
	samples      []sample // rounds without errors
	peakResident int64
}

func (s sample) throughput() float64 { return float64(s.bytes) / 1e6 / s.elapsed.Seconds() }
func (s sample) cpuPerGB() float64   { return s.cpu.Seconds() / (float64(s.bytes) / 1e9) }
func (s sample) p50Millis() float64  { return s.p50.Seconds() * 1e3 }
func (s sample) p99Millis() float64  { return s.p99.Seconds() * 1e3 }

func sorted[T any](items []T, metric func(T) float64) (values []float64) {
	for _, item := range items {
		values = append(values, metric(item))
	}
	slices.Sort(values)
	return values
}

// median returns 0 if there are no items.
func median[T any](items []T, metric func(T) float64) float64 {
	v := sorted(items, metric)
	if len(v) == 0 {
		return 0
	}
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

func (w workloadResult) samples(broker string) []sample {
	for _, br := range w.brokers {
		if br.name == broker {
			return br.samples
		}
	}
	return nil
}

// median returns 0 if the broker has no result.
func (w workloadResult) median(broker string, metric func(sample) float64) float64 {
	return median(w.samples(broker), metric)
}

// spread formats the lowest and the highest round.
func (w workloadResult) spread(broker string, metric func(sample) float64) string {
	v := sorted(w.samples(broker), metric)
	if len(v) < 2 {
		return "-"
	}
	return number(v[0]) + " to " + number(v[len(v)-1])
}

// number formats at least three significant digits. Zero means no result.
func number(v float64) string {
	if v <= 0 {
		return "-"
	}
	return strconv.FormatFloat(v, 'f', max(0, 2-int(math.Floor(math.Log10(v)))), 64)
}

// cell formats a median. For kaasd and its variants it adds the ratio to Kafka.
func (w workloadResult) cell(broker string, metric func(sample) float64) string {
	v, kafka := w.median(broker, metric), w.median("kafka", metric)
	if !strings.HasPrefix(broker, "kaasd") || v == 0 || kafka == 0 {
		return number(v)
	}
	return fmt.Sprintf("%s (%.2fx)", number(v), v/kafka)
}

// label is the broker's name, with the number of its rounds if some failed.
func (br brokerResult) label() string {
	if len(br.samples) < *rounds {
		return fmt.Sprintf("%s (%d of %d rounds)", br.name, len(br.samples), *rounds)
	}
	return br.name
}

func (w workloadResult) rows() (rows [][]string) {
	label := w.name
	for _, br := range w.brokers {
		name := br.label()
		cpu, p99 := w.cell(br.name, sample.cpuPerGB), w.cell(br.name, sample.p99Millis)
		if w.rate > 0 {
			rows = append(rows, []string{label, name, w.cell(br.name, sample.p50Millis), p99, w.spread(br.name, sample.p99Millis), cpu})
		} else {
			rows = append(rows, []string{label, name, w.cell(br.name, sample.throughput), w.spread(br.name, sample.throughput),
				cpu, p99, number(float64(br.peakResident) / 1e6)})
		}
		label = ""
	}
	return rows
}

func table(rows [][]string, header ...string) string {
	if len(rows) == 0 {
		return ""
	}
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	text := "\n" + line(header) + strings.Repeat("|---", len(header)) + "|\n"
	for _, row := range rows {
		text += line(row)
	}
	return text
}

func cpuModel() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has it
	if match := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); match != nil {
		return string(match[1])
	}
	return runtime.GOARCH
}

func (r *report) add(w workloadResult) {
	if w.rate > 0 {
		r.fixedRate = append(r.fixedRate, w)
	} else {
		r.saturated = append(r.saturated, w)
	}
}

func rowsOf(results []workloadResult) (rows [][]string) {
	for _, w := range results {
		rows = append(rows, w.rows()...)
	}
	return rows
}

var slowDiskColumns = []string{
	"Workload", "Broker", "Quiet: on disk after s", "Ack p99 ms", "Durable ack p50 ms",
	"Neighbor: on disk after s", "MB/s", "Second neighbor MB/s",
}

func (r *report) markdown() string {
	return fmt.Sprintf("Measured with `-rounds %d -length %v -rate-length %v -warmup %v -max-mb %d -socket-buffer %s -quota-window %v`",
		*rounds, *length, *rateLength, *warmup, *maxMB, *socketBuffer, *quotaWindow) +
		fmt.Sprintf(" on %d cores (%s). Ratios are to Apache Kafka %s.\n", runtime.NumCPU(), cpuModel(), harness.KafkaVersion) +
		sharedTable(r.shared) +
		bystanderTable(r.bystanders) +
		readersTable(r.readers) +
		table(r.slowDisk, slowDiskColumns...) +
		"\n![Latency against throughput](latency.svg)\n" +
		table(rowsOf(r.fixedRate), "Workload", "Broker", "p50 ms", "p99 ms", "Range of p99", "CPU s/GB") +
		"\n![Throughput, broker CPU and p99 latency by workload](performance.svg)\n" +
		table(rowsOf(r.saturated), "Workload", "Broker", "MB/s", "Range of MB/s", "CPU s/GB", "p99 ms", "Peak RSS MB") +
		footprintTable(r.footprints) +
		table(r.accuracy, "Quota of 10 MB/s", "Broker", "Error of the mean rate", fmt.Sprintf("MB/s per %v", (*quotaWindow/quotaSamples).Round(time.Millisecond))) +
		r.changes()
}

func (r *report) save(dir string) error {
	return errors.Join(os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "performance.md"), []byte(r.markdown()), 0o644),
		os.WriteFile(filepath.Join(dir, "latency.svg"), []byte(drawLatencyChart(r.fixedRate)), 0o644),
		os.WriteFile(filepath.Join(dir, "performance.svg"), []byte(chart(r.saturated)), 0o644))
}
