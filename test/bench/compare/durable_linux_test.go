//go:build e2e

package compare

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
)

var (
	diskFlag   = flag.String("disks", "fast,cloud", "comma-separated disks of BenchmarkDurable")
	fileSystem = flag.String("file-system", "ext4", "file system of the cloud volume: ext4 or xfs")
)

const (
	fastDisk  = "fast"
	cloudDisk = "cloud"

	floor        = "floor"
	syncingKafka = "kafka-sync"

	durableBrokers = "kaasd," + floor + ",kafka," + syncingKafka + ",baseline"

	oneRecord = record.HeaderSize + recordBytes + 10 // a batch size for newBatch
)

// durableLoads all use acks=all.
var durableLoads = []workload{
	// One producer waits for each record.
	{name: "one", run: rawProduce(oneRecord, 1, 1), partitions: 1, light: true},
	// 64 of those, each with its own partitions.
	{name: "services", run: rawProduce(oneRecord, 64, 1), partitions: 192, light: true},
	// Each request has a record for 50 partitions.
	{name: "keyed", run: rawProduce(oneRecord, 4, 5), partitions: 200, width: 50, light: true},
	{name: "wide", run: rawProduce(oneRecord, 40, 1), partitions: 2000, width: 50, light: true},
	{name: "16k", run: rawProduce(16*kib, 4, 5), partitions: 8},
	{name: "1m", run: rawProduce(1000*kib, 4, 5), partitions: 8},
	{name: "crowd", run: rawProduce(16*kib, 1000, 1), partitions: 8},
}

// BenchmarkDurable measures what an acknowledgement after a sync costs, with brokers side by side in
// alternating rounds. It rewrites durable.md after each load.
//
// The disk "fast" is the one of the temporary directory, whose other users add to its writes and flushes.
// The disk "cloud" serves 3,000 operations and 125 MB per second, and needs root. Its page cache takes
// 256 MiB of writes, which a broker without syncs fills in each round. -brokers selects from:
//
//	kaasd              this build with its defaults
//	floor              test/bench/floor, the least that a durable broker can do
//	kafka              never syncs
//	kafka-sync         syncs each request
//	baseline           the binary of -baseline, or else the newest release, with its defaults
//	NAME=PATH [FLAGS]  any kaasd binary, with further flags of "kaasd start"
func BenchmarkDurable(b *testing.B) {
	if flag.NArg() > 0 {
		b.Fatalf("unexpected argument %q", flag.Arg(0))
	}
	selected, err := regexp.Compile(*workloadFlag)
	check(b, err)
	env := newEnvironment(b, nil)
	var contenders []contender
	for entry := range strings.SplitSeq(cmp.Or(*brokerFlag, durableBrokers), ",") {
		contenders = append(contenders, env.contender(b, entry))
	}
	var r durableReport
	for disk := range strings.SplitSeq(*diskFlag, ",") {
		b.Run(disk, func(b *testing.B) { // its end removes the disk
			d := newDurableDisk(b, disk)
			d.startKafkas(b, env, contenders)
			for _, w := range durableLoads {
				if selected.MatchString(w.name) {
					r.add(disk, d.compare(b, contenders, w))
					check(b, r.save(*outDir))
				}
			}
		})
	}
	fmt.Printf("\n%s\nSaved in %s\n", r.markdown(), *outDir)
}

// contender is an entry of -brokers.
type contender struct {
	name     string
	binary   string   // empty for Kafka
	settings []string // flags of "kaasd start", or Kafka's properties
}

func (e *environment) contender(b *testing.B, entry string) contender {
	name, command, _ := strings.Cut(entry, "=")
	if words := strings.Fields(command); len(words) > 0 {
		return contender{name: name, binary: words[0], settings: words[1:]}
	}
	switch name {
	case "kaasd":
		return contender{name: name, binary: e.binaries[name]}
	case "kafka":
		return contender{name: name}
	case syncingKafka:
		return contender{name: name, settings: []string{"log.flush.interval.messages=1"}}
	case "baseline":
		if *baseline != "" {
			return contender{name: name, binary: *baseline}
		}
		return contender{name: name, binary: harness.Release(b, harness.Releases[harness.NewestRelease])}
	case floor:
		binary := filepath.Join(b.TempDir(), floor)
		harness.Run(b, exec.Command("go", "build", "-o", binary, "kaasd/test/bench/floor"))
		return contender{name: name, binary: binary}
	}
	b.Fatalf("unknown broker %q (use %s or NAME=PATH)", entry, durableBrokers)
	return contender{}
}

// start starts a contender other than Kafka.
func (c contender) start(b *testing.B, dataDir string) *broker {
	if c.name != floor {
		return startWithDefaults(b, c.name, c.binary, dataDir, c.settings)
	}
	address := harness.FreeAddress()
	process, err := harness.Start(harness.Command(c.binary, "-listen", address, "-dir", dataDir))
	check(b, err)
	b.Cleanup(process.Kill)
	check(b, process.WaitUntil(func() bool { return harness.IsListening(address) }))
	return &broker{Process: process, name: c.name, address: address, dataDir: dataDir}
}

// durableDisk holds the data of all brokers.
type durableDisk struct {
	dir    string
	cloud  *slowdisk.Disk     // nil for the fast disk; it has limits only during a measured round
	kafkas map[string]*broker // they keep running, so that their JVMs stay warm
}

func newDurableDisk(b *testing.B, name string) *durableDisk {
	d := &durableDisk{kafkas: map[string]*broker{}}
	switch name {
	case fastDisk:
		d.dir = b.TempDir()
	case cloudDisk:
		d.cloud = slowdisk.Mount(b, *fileSystem)
		d.cloud.LimitDirtyPages(256 << 20)
		d.cloud.LeaveFree(5 << 30)
		d.dir = d.cloud.Dir
	default:
		b.Fatalf("unknown disk %q (use %s or %s)", name, fastDisk, cloudDisk)
	}
	return d
}

func (d *durableDisk) startKafkas(b *testing.B, env *environment, contenders []contender) {
	for _, c := range contenders {
		if c.binary == "" {
			dataDir := filepath.Join(d.dir, c.name)
			kafka := env.startKafka(b, append(c.settings, "log.dirs="+dataDir)...)
			kafka.dataDir = dataDir
			kafka.connect(b, kgo.SeedBrokers(kafka.address))
			d.kafkas[c.name] = kafka
		}
	}
}

// compare runs all rounds of w.
func (d *durableDisk) compare(b *testing.B, contenders []contender, w workload) workloadResult {
	w.keepTopic = true                  // withTopic manages it
	w.light = w.light || d.cloud != nil // that page cache is small
	result := workloadResult{workload: w}
	for _, c := range contenders {
		result.brokers = append(result.brokers, brokerResult{name: c.name})
		if kafka := d.kafkas[c.name]; kafka != nil {
			kafka.warmUp(func() (sample, error) {
				return d.withTopic(b, c, w, func(t *target) (sample, error) { return t.round(b, *length) })
			})
		}
	}
	result.alternate(func(i int) (sample, error) {
		return d.withTopic(b, contenders[i], w, func(t *target) (sample, error) {
			const settle = 400 * time.Millisecond // the broker opens its files and grows its buffers
			if _, err := w.run(b.Context(), t, settle); err != nil {
				return sample{}, err
			}
			t.workload.run = d.measured(b, w.run)
			return t.round(b, *length)
		})
	})
	return result
}

// withTopic calls run with a new topic. A kaasd is new too, so that none works during another's round.
func (d *durableDisk) withTopic(b *testing.B, c contender, w workload, run func(*target) (sample, error)) (sample, error) {
	t := &target{broker: d.kafkas[c.name], workload: w}
	if t.broker == nil {
		t.broker = c.start(b, filepath.Join(d.dir, "kaasd"))
		t.connect(b, kgo.SeedBrokers(t.address))
		defer func() {
			t.admin.Close()
			t.Kill()
			check(b, os.RemoveAll(t.dataDir))
		}()
	} else {
		defer t.deleteTopic(b)
	}
	t.createTopic(b)
	return run(t)
}

// measured applies the disk's limits to a load, and counts the disk's requests.
func (d *durableDisk) measured(b *testing.B, run load) load {
	return func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		if d.cloud != nil {
			d.cloud.SlowWithFlushes(slowdisk.CloudBytesPerSecond, *flushTime)
			defer d.cloud.Fast()
		}
		before := harness.CountDiskRequests(b, d.dir)
		s, err := run(ctx, t, length)
		after := harness.CountDiskRequests(b, d.dir)
		s.writes = after.Writes - before.Writes
		s.flushes = after.Flushes - before.Flushes
		return s, err
	}
}
