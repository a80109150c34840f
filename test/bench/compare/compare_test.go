//go:build e2e

package compare

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kaasd/test/harness"
)

var (
	workloadFlag = flag.String("workloads", "", "regular expression that selects workloads, including startup and accuracy")
	brokerFlag   = flag.String("brokers", "", "comma-separated brokers, by default kaasd,kafka; kaasd-os has log.flush=os, "+
		"kaasd-cpu-turns has tenants.turns=cpu, kaasd-no-turns has tenants.turns=none, and 0.3.0 is that release; "+
		"BenchmarkDurable lists its own")
	baseline     = flag.String("baseline", "", "absolute path of a second kaasd binary")
	rounds       = flag.Int("rounds", 5, "rounds per workload and broker")
	length       = flag.Duration("length", 3*time.Second, "length of a round")
	rateLength   = flag.Duration("rate-length", 15*time.Second, "length of a round at a fixed rate or on the slow disk")
	replayMB     = flag.Int("replay-mb", 10, "megabytes per second that one tenant of the shared broker replays")
	socketBuffer = flag.String("socket-buffer", "102400", "socket buffer bytes of kaasd and Kafka; the default is Kafka's, and -1 lets them grow")
	warmup       = flag.Duration("warmup", time.Minute, "longest time for which Kafka runs a workload unmeasured")
	maxMB        = flag.Int64("max-mb", 2000, "produced megabytes that end a round early, unless its rate is fixed")
	maxCPU       = flag.Float64("max-cpu", 0, "fail above this ratio of kaasd's CPU per GB to Kafka's, or if either loses a round (0: no limit)")
	quotaWindow  = flag.Duration("quota-window", 33*time.Second, "time over which quota accuracy is measured")
	outDir       = flag.String("out", filepath.Join(harness.Root(), "dist", "bench"), "directory for the report and its charts")
)

// BenchmarkCompare runs the whole comparison once. It rewrites the report after each
// workload, so an interrupted run leaves partial results.
func BenchmarkCompare(b *testing.B) {
	if flag.NArg() > 0 {
		b.Fatalf("unexpected argument %q", flag.Arg(0))
	}
	selected, err := regexp.Compile(*workloadFlag)
	check(b, err)
	names := strings.Split(cmp.Or(*brokerFlag, "kaasd,kafka"), ",")
	if *baseline != "" {
		names = slices.Insert(names, 1, "baseline")
	}
	env, r := newEnvironment(b, names), &report{brokers: names}
	slowDisks := slowDiskSteps()
	step := func(name string, run func(b *testing.B)) {
		if selected.MatchString(name) {
			start := time.Now()
			if name != sharedBroker.name && slowDisks[name] == nil {
				env.keepKafka(b)
			}
			b.Run(name, run)
			check(b, r.save(*outDir))
			fmt.Printf("%s took %.1f s\n", name, time.Since(start).Seconds())
		}
	}
	step(sharedBroker.name, func(b *testing.B) { r.shared = append(r.shared, runShared(b, env)) })
	for _, name := range slices.Sorted(maps.Keys(slowDisks)) {
		step(name, func(b *testing.B) { r.slowDisk = append(r.slowDisk, slowDisks[name](b, env)...) })
	}
	step("startup", func(b *testing.B) { r.footprints = env.measureFootprints(b) })
	for _, w := range bystanders {
		step(w.name, func(b *testing.B) { r.bystanders = append(r.bystanders, w.run(b, env)) })
	}
	for _, w := range readerLoads {
		step(w.name, func(b *testing.B) { r.readers = append(r.readers, w.run(b, env)) })
	}
	for _, w := range workloads {
		step(w.name, func(b *testing.B) { r.add(runWorkload(b, env, w)) })
	}
	step(readersUnderQuota.name, func(b *testing.B) { r.readers = append(r.readers, readersUnderQuota.run(b, env)) })
	step("accuracy", func(b *testing.B) { r.accuracy = measureAccuracy(b, env) })
	fmt.Printf("\n%s\nSaved in %s\n", r.markdown(), *outDir)
}

// runWorkload runs all rounds of w.
func runWorkload(b *testing.B, env *environment, w workload) workloadResult {
	result := workloadResult{workload: w}
	var targets []*target
	for _, name := range env.brokers {
		t := &target{broker: env.start(b, name, w), workload: w}
		t.prepare(b)
		targets = append(targets, t)
		result.brokers = append(result.brokers, brokerResult{name: name})
	}
	result.alternate(func(i int) (sample, error) { return targets[i].round(b, w.length()) })
	for i, t := range targets {
		result.brokers[i].peakResident = t.usage(b).PeakResident
		if w.fillBatch > 0 && t.name == "kafka" { // the others lose their whole directory
			t.deleteTopic(b)
		}
	}
	if *maxCPU > 0 {
		result.checkCPU(b)
	}
	return result
}

// alternate collects the samples of all rounds. Each round starts with a different broker,
// and run receives the broker's index.
func (w workloadResult) alternate(run func(i int) (sample, error)) {
	for round := range *rounds {
		for turn := range w.brokers {
			i := (turn + round) % len(w.brokers)
			s, err := run(i)
			if err != nil {
				fmt.Printf("%s: round discarded: %v\n", w.brokers[i].name, err)
				continue
			}
			s.round = round
			w.brokers[i].samples = append(w.brokers[i].samples, s)
		}
	}
}

// checkCPU enforces -max-cpu on the median of all rounds.
func (w workloadResult) checkCPU(b *testing.B) {
	if len(w.samples("kaasd")) < *rounds || len(w.samples("kafka")) < *rounds {
		b.Errorf("-max-cpu needs all %d rounds of both kaasd and kafka", *rounds)
		return
	}
	ours, theirs := w.median("kaasd", sample.cpuPerGB), w.median("kafka", sample.cpuPerGB)
	if ours > *maxCPU*theirs {
		b.Errorf("kaasd used %.3f CPU seconds per GB, want at most %v times Kafka's %.3f", ours, *maxCPU, theirs)
	}
}

// target is a broker that is set up for a workload.
type target struct {
	*broker
	workload workload
	topic    string
	filled   int64 // records stored for a consumer workload
	warm     bool  // the rounds are measured
}

// prepare stores the records for a consumer workload and warms up the broker.
func (t *target) prepare(b *testing.B) {
	if t.workload.keepTopic {
		t.createTopic(b)
	}
	if t.workload.fillBatch > 0 {
		check(b, t.fill(b.Context(), fixedRecords(*length)))
	}
	if t.name == "kafka" {
		t.warmUp(func() (sample, error) { return t.round(b, *length) })
	}
	t.warm = true
}

// round runs the workload once and measures the broker's CPU time.
func (t *target) round(b *testing.B, length time.Duration) (sample, error) {
	if !t.workload.keepTopic {
		t.createTopic(b)
		defer t.deleteTopic(b)
	} else {
		syscall.Sync() // writeback of earlier rounds would disturb this one
	}
	if t.workload.fillBatch == 0 && !t.workload.light && t.workload.rate == 0 {
		touchPageCache(b)
	}
	if t.workload.deleteBytes > 0 && t.warm {
		defer t.scheduleDeletion(b, length/4)()
	}
	ctx, cancel := context.WithTimeout(b.Context(), 10*length+30*time.Second)
	defer cancel()
	before, compiled := t.usage(b), t.compilerTime(b)
	s, err := t.workload.run(ctx, t, length)
	s.compiler = t.compilerTime(b) - compiled
	s.cpu = t.usage(b).CPU - before.CPU - s.compiler
	if err == nil && s.bytes == 0 {
		err = fmt.Errorf("no records transferred in %v", length)
	}
	return s, err
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
