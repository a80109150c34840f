//go:build e2e

package compare

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
)

var (
	slowDiskMB = flag.Int("slow-disk-mb", slowdisk.BytesPerSecond/1e6, "megabytes per second of the slow disk")
	flushTime  = flag.Duration("flush", 0, "time that the slow disk and the cloud volume take for a flush")
)

// slowDisk measures a quiet tenant while others, without a limit, ask for more than the disk gives.
type slowDisk struct {
	fileSystem string
	teams      slowdisk.Teams
	small      bool // the page cache takes few writes, as in a small container
}

// slowDiskSteps returns the workloads by name. Each returns a table row per broker.
func slowDiskSteps() map[string]func(*testing.B, *environment) [][]string {
	one, two := []string{slowdisk.Busy}, []string{slowdisk.Busy, slowdisk.Second}
	steps := map[string]func(*testing.B, *environment) [][]string{}
	for name, w := range map[string]slowDisk{
		"alone":       {teams: slowdisk.Teams{Partitions: 1}},
		"write-1":     {teams: slowdisk.Teams{Partitions: 1, Writers: one}, small: true},
		"write-32":    {teams: slowdisk.Teams{Partitions: 32, Writers: one}, small: true},
		"write-200":   {teams: slowdisk.Teams{Partitions: 200, Writers: one}, small: true},
		"large-cache": {teams: slowdisk.Teams{Partitions: 32, Writers: one}},
		"two-writers": {teams: slowdisk.Teams{Partitions: 32, Writers: two}, small: true},
		"replay":      {teams: slowdisk.Teams{Partitions: 8, Replay: true}},
	} {
		for _, w.fileSystem = range []string{"ext4", "xfs"} {
			steps["slow-disk-"+w.fileSystem+"-"+name] = w.run
		}
	}
	return steps
}

func (w slowDisk) run(b *testing.B, env *environment) (rows [][]string) {
	label := filepath.Base(b.Name())
	for _, name := range env.brokers {
		b.Run(name, func(b *testing.B) { // its end removes the disk
			rows = append(rows, append([]string{label, name}, w.measure(b, env, name)...))
			label = ""
		})
	}
	return rows
}

// measure returns the median of each figure over the rounds.
func (w slowDisk) measure(b *testing.B, env *environment, name string) (cells []string) {
	disk := slowdisk.Mount(b, w.fileSystem)
	if w.small {
		disk.LimitDirtyPages(100 << 20)
	}
	br := env.startWithPools(b, name, filepath.Join(disk.Dir, "data"))
	w.teams.Address = br.address
	w.teams.DiskSpeed = *slowDiskMB * 1e6
	w.teams.CreateTopics(b)
	if w.teams.Replay {
		w.teams.Fill(b, *rateLength)
	}
	if name == "kafka" {
		br.warmUp(func() (sample, error) {
			compiled, load := br.compilerTime(b), w.teams.Start(b)
			time.Sleep(*length)
			load.Stop(b)
			return sample{elapsed: *length, compiler: br.compilerTime(b) - compiled}, nil
		})
	}
	var results [][]float64
	for range *rounds {
		results = append(results, w.round(b, disk, name != "kafka" && name != "kaasd-os"))
		fmt.Printf("%s: %.4g\n", b.Name(), results[len(results)-1])
	}
	for column := range results[0] {
		cells = append(cells, number(median(results, func(figures []float64) float64 { return figures[column] })))
	}
	return cells
}

func (e *environment) startWithPools(b *testing.B, name, dataDir string) *broker {
	if name == "kafka" {
		return e.startKafka(b, "log.dirs="+dataDir)
	}
	return startWithDefaults(b, name, e.binaries[name], dataDir, append(slowdisk.PoolFlags(b), variants[name]...))
}

// startWithDefaults runs a kaasd until b ends. Unlike launch, it sets nothing to match Kafka.
func startWithDefaults(b *testing.B, name, binary, dataDir string, flags []string) *broker {
	node := harness.NewBroker(binary, dataDir, flags...)
	check(b, node.Start())
	b.Cleanup(node.Kill)
	return &broker{Process: node.Process, name: name, address: node.Address, dataDir: dataDir}
}

// round returns the figures of slowDiskColumns. Kafka promises no time in which it syncs.
func (w slowDisk) round(b *testing.B, disk *slowdisk.Disk, syncs bool) []float64 {
	disk.Evict("data/busy-*/*.log")
	disk.SlowWithFlushes(w.teams.DiskSpeed, *flushTime)
	defer disk.Fast()
	load := w.teams.Start(b)
	time.Sleep(*rateLength)
	responses := load.Stop(b)

	toDisk := func(topics ...string) (seconds float64) {
		for _, topic := range topics {
			if syncs {
				seconds = max(seconds, disk.LongestDelay(responses[topic]).Seconds())
			}
		}
		return seconds
	}
	waitMillis := func(topic string, percentile int) float64 {
		waits := sorted(responses[topic], func(r slowdisk.Response) float64 { return r.Wait.Seconds() * 1e3 })
		if len(waits) == 0 {
			b.Fatalf("%s got no acknowledgement in %v", topic, *rateLength)
		}
		return waits[len(waits)*percentile/100]
	}
	// The first third fills the page cache, and would overstate what the disk sustains.
	settled := time.Now().Add(-*rateLength * 2 / 3)
	throughput := func(topic string) float64 {
		s := sample{elapsed: *rateLength * 2 / 3}
		for _, r := range responses[topic] {
			if r.At.After(settled) {
				s.bytes += int64(r.Bytes)
			}
		}
		return s.throughput()
	}
	return []float64{
		toDisk(slowdisk.Quiet), waitMillis(slowdisk.Quiet, 99), waitMillis(slowdisk.Durable, 50),
		toDisk(w.teams.Writers...), throughput(slowdisk.Busy), throughput(slowdisk.Second),
	}
}
