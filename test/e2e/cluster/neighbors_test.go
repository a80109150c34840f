//go:build e2e

package cluster

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	steadyShare       = 1.0 / 8 // of each link
	steadyRecordBytes = 4000
	quietRecordBytes  = 200
)

// neighborsPlan is the size of a run. Partitions, rates and records are those of each broker.
type neighborsPlan struct {
	fastCommits bool
	keys        int  // of each partition of the steady team; above 0, its topic is compacted
	timed       bool // the targets apply

	length, period time.Duration
	link           float64       // bytes per second in each direction
	partitions     int           // of the steady topic, and of the replayed one
	quietRate      float64       // records per second
	oldRecords     int           // in each read of the quiet team
	replayLength   time.Duration // at the link's full speed
	replayLead     time.Duration // from its start until the quiet team reads
}

// TestQuietTeamBesideNeighbors runs three teams on three brokers with default settings. Each broker
// has a limited link to a store with the delays of package model.
//
//   - ads writes steadily, at an eighth of the links.
//   - shop writes small records throughout.
//   - bi replays its topic after 20% and 80% of the run. Meanwhile, shop reads old records.
//
// Each team is a namespace with franz-go clients. In the soak, ads has 16 partitions on each broker,
// and bi reads 150 MB from as many. shop sends each broker 20 records a second without linger. From 3 s
// into a replay, three new consumers of shop in turn each read 1,000 records that are not cached.
//
// The brokers restart in turn halfway, which also empties their caches for the second replay.
// At the end, every record of every partition is read back.
//
// Only the soak checks the times. NEIGHBORS_LINK sets its MB/s, and with them the load. The
// default of 10 takes one and a half cores and about 25 GB of disk. Do not lower it: at 5, even
// 0.7.0 meets the targets. NEIGHBORS_MINUTES sets the length of each run.
//
// A timed run takes the p99 of shop's acknowledgements in each ten seconds outside the restart.
// It fails if a p99 or a read of old records reaches 1 s. With fast commits, 95% of the p99s must
// also be below 100 ms.
//
// A busy host can make a run miss these targets. On a virtual machine, a period does not count if
// the host took a fifth of the CPU time in it or in the one before. The test fails if more than a
// quarter of the periods do not count. Each period's line in the log has the stolen CPU time,
// MinIO's slowest write and the use of the links.
//
// Measured with 0.8.0 on 2 cores of a Xeon at 2 GHz and Linux 6.18, by SUITES=neighbors make soak. Each broker
// has a link of 10 MB/s, and etcd keeps its data in memory. The rolling restart is left out.
//
//	run                     median p99  periods below 100 ms  worst p99  slowest read  replay, MB/s
//	with fast commits       21 ms       142 of 146            0.82 s     0.49 s        8.7 to 9.5
//	also a compacted topic  16 ms       14 of 14              0.08 s     0.52 s        9.0 to 9.2
//	without fast commits    132 ms      none                  0.43 s     0.53 s        9.7 to 9.8
//
// Alone, the quiet team usually reads its old records in under 0.1 s. The run without fast commits keeps
// MinIO's data in memory too. If MinIO shares the disk with the brokers' caches, a replay makes its writes
// take over a second, and the worst p99 is 1.1 to 1.7 s. The compacted partitions keep only 4 MB each. A pass
// downloads and uploads all of that, so larger ones keep the link busy for longer.
func TestQuietTeamBesideNeighbors(t *testing.T) {
	if !soak.On {
		t.Parallel()
		neighborsPlan{
			fastCommits: true, length: 3 * time.Second, period: time.Second,
			link: 200e3, partitions: 2, quietRate: 3, oldRecords: 20, replayLength: time.Second / 2,
		}.run(t)
		return
	}
	plan := func(t *testing.T, minutes int) neighborsPlan {
		megabytes := positiveVariable(t, "NEIGHBORS_LINK", 10)
		return neighborsPlan{
			timed:  true,
			length: time.Duration(positiveVariable(t, "NEIGHBORS_MINUTES", minutes)) * time.Minute,
			period: 10 * time.Second,
			link:   1e6 * float64(megabytes),
			// With under 4 MiB a minute, a partition would put off its checkpoints.
			partitions:   min(32, megabytes*8/5),
			quietRate:    20,
			oldRecords:   1000,
			replayLength: 15 * time.Second,
			replayLead:   3 * time.Second,
		}
	}
	t.Run("fast", func(t *testing.T) {
		p := plan(t, 25)
		p.fastCommits = true
		p.run(t)
	})
	t.Run("bucket", func(t *testing.T) {
		harness.SkipWithFastCommits(t, "it measures a cluster without them")
		plan(t, 3).run(t)
	})
	t.Run("compacted", func(t *testing.T) {
		p := plan(t, 3)
		p.fastCommits = true
		p.keys = 1000
		p.run(t)
	})
}

func positiveVariable(t *testing.T, name string, otherwise int) int {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s is %q, want a whole number above 0", name, text)
	}
	return n
}

// neighborsRun is the cluster and the topics of a plan.
type neighborsRun struct {
	*scenario
	neighborsPlan
	links                   []*limitedLink
	steady, quiet, replayed *teamTopic
	old                     []*teamTopic // of the quiet team; each is uncached for one read

	restarting sync.Mutex // held while a broker is down

	mu           sync.Mutex
	downloads    []string      // the paths of the GETs since the last takeDownloads
	slowestWrite time.Duration // of the WAL objects since the last takeSlowestWrite
}

func (p neighborsPlan) run(t *testing.T) {
	r := &neighborsRun{neighborsPlan: p}
	r.startCluster(t)
	r.writeHistory()
	r.setLinks(p.link)
	r.takeSlowestWrite()
	t.Logf("alone, the quiet team reads its old records in %v", r.readUncached(r.old[0]))

	start := time.Now()
	steady := r.steady.startProducer(start, p.period, brokers*p.link*steadyShare/steadyRecordBytes)
	quiet := r.quiet.startProducer(start, p.period, brokers*p.quietRate, kgo.ProducerLinger(0))
	var periods []quietPeriod
	var watching sync.WaitGroup
	watching.Go(func() { periods = r.watchPeriods(start, quiet, steady) })
	t.Cleanup(watching.Wait)

	time.Sleep(time.Until(start.Add(p.length / 5)))
	reads := r.readBesideReplay()
	time.Sleep(time.Until(start.Add(p.length / 2)))
	restartFrom := time.Since(start)
	r.restartInTurn()
	restartTo := time.Since(start)
	t.Logf("the restart lasted from %.1f s to %.1f s", restartFrom.Seconds(), restartTo.Seconds())
	time.Sleep(time.Until(start.Add(p.length * 4 / 5)))
	reads = append(reads, r.readBesideReplay()...)
	if p.fastCommits {
		r.awaitCopies(r.Nodes...)
	}
	watching.Wait()
	steady.stop()
	quiet.stop()
	if t.Failed() {
		return
	}

	if p.timed {
		r.wantNoFencing()
		r.wantBackgroundWork()
		lastRestarting := min(int(restartTo/p.period), len(periods)-1)
		r.checkTargets(slices.Delete(periods, int(restartFrom/p.period), lastRestarting+1), reads)
	}
	r.setLinks(0)
	for _, topic := range []*teamTopic{r.quiet, r.steady} {
		_, err := topic.readAll(t.Context())
		r.must(err)
		t.Logf("%s.%s: %d partitions are intact after %d records", topic.team, topic.name, topic.partitions, topic.records)
	}
}

func (r *neighborsRun) startCluster(t *testing.T) {
	store := r.runStore(t)
	modeled := harness.NewStoreProxy(store.Address)
	t.Cleanup(modeled.Close)
	delays := model.NewDelays(1, 0)
	modeled.Intercept(func(w http.ResponseWriter, req *http.Request, store http.Handler) {
		if req.Method != http.MethodGet {
			delays.Intercept(w, req, r.timeWrites(store))
			return
		}
		r.mu.Lock()
		r.downloads = append(r.downloads, req.URL.Path)
		r.mu.Unlock()
		// The link paces the body. Buffering all blocks of a replay at once would take the cores
		// that the brokers and the clients run on.
		time.Sleep(delays.Get(0))
		store.ServeHTTP(w, req)
	})
	for range brokers {
		r.links = append(r.links, newLimitedLink(t, modeled.Config.Handler))
	}

	// The helpers of a scenario do not log in.
	flags := []string{"--super-users=User:ANONYMOUS;User:" + harness.Operator}
	if r.fastCommits {
		flags = append(flags, harness.FastCommitFlag)
	}
	if !r.timed {
		flags = append(flags, "--cluster-lease="+longLease.String(), "--cluster-shards=2")
	}
	r.scenario = &scenario{t: t, Cluster: harness.NewCluster(t, r.runEtcd(t), store, flags...)}
	teams := []string{"ads", "shop", "bi"}
	r.Users = append([]string{harness.Operator}, teams...)
	for _, link := range r.links {
		r.AddNode("--cluster-s3-endpoint=" + link.url)
	}
	r.must(r.Start())
	for _, team := range teams {
		r.Nodes[0].StoreNamespace(t, team, "users="+team, "admins="+team)
	}
}

// runEtcd keeps the data of a timed run in memory. That stands in for etcd's own disk: its syncs
// would otherwise wait for the writes of the store and of three caches.
func (r *neighborsRun) runEtcd(t *testing.T) *harness.Etcd {
	if !r.timed {
		return harness.RunEtcd(t, 1)
	}
	etcd, err := harness.StartEtcd(memoryDir(t), 1)
	harness.Must(t, err)
	t.Cleanup(etcd.Close)
	return etcd
}

// runStore does the same for MinIO where each acknowledgement waits for it. Beside the caches that
// a replay fills, its syncs take over a second. The long run's objects would not fit in memory.
func (r *neighborsRun) runStore(t *testing.T) *harness.MinIO {
	if !r.timed || r.fastCommits {
		return harness.RunMinIO(t)
	}
	store, err := harness.StartMinIO(memoryDir(t))
	harness.Must(t, err)
	t.Cleanup(store.Kill)
	return store
}

func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "kaasd-")
	harness.Must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// writeHistory creates the topics, and leaves the old records only in the bucket.
func (r *neighborsRun) writeHistory() {
	partitions := brokers * r.partitions
	r.steady = r.createTeamTopic(teamTopic{team: "ads", name: "clicks", partitions: partitions, valueBytes: steadyRecordBytes, keys: r.keys})
	r.quiet = r.createTeamTopic(teamTopic{team: "shop", name: "orders", partitions: brokers, valueBytes: quietRecordBytes})
	r.replayed = r.createTeamTopic(teamTopic{team: "bi", name: "history", partitions: partitions, valueBytes: steadyRecordBytes})
	for i := range 4 {
		r.old = append(r.old, r.createTeamTopic(teamTopic{team: "shop", name: fmt.Sprint("old-", i), partitions: brokers, valueBytes: quietRecordBytes}))
	}
	r.awaitLeaders(r.Nodes)
	r.replayed.fill(int(r.link*r.replayLength.Seconds()) / r.partitions / steadyRecordBytes)
	for _, topic := range r.old {
		topic.fill(r.oldRecords)
	}
	r.restartInTurn()
}

func (r *neighborsRun) setLinks(perSecond float64) {
	for _, link := range r.links {
		link.up.setSpeed(perSecond)
		link.down.setSpeed(perSecond)
	}
}

func (r *neighborsRun) restartInTurn() {
	r.restarting.Lock()
	defer r.restarting.Unlock()
	for _, n := range r.Nodes {
		r.must(n.Stop())
		r.must(n.Start())
		r.awaitLeaders(r.Nodes)
	}
}

// timeWrites measures what MinIO needs for a WAL object once it has arrived. That is no part of the
// model: it grows when brokers and clients take MinIO's cores or its disk.
func (r *neighborsRun) timeWrites(store http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodPut || !strings.Contains(req.URL.Path, "/wal/") {
			store.ServeHTTP(w, req)
			return
		}
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return // the broker has canceled it
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		start := time.Now()
		store.ServeHTTP(w, req)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.slowestWrite = max(r.slowestWrite, time.Since(start))
	})
}

func (r *neighborsRun) takeSlowestWrite() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	slowest := r.slowestWrite
	r.slowestWrite = 0
	return slowest.Round(time.Millisecond)
}

func (r *neighborsRun) takeDownloads() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	paths := r.downloads
	r.downloads = nil
	return paths
}

// readUncached times the read of a topic, and checks that each partition came from the bucket.
func (r *neighborsRun) readUncached(topic *teamTopic) time.Duration {
	r.takeDownloads()
	took, err := topic.readAll(r.t.Context())
	r.must(err)
	paths := strings.Join(r.takeDownloads(), " ")
	for p := range topic.partitions {
		if !strings.Contains(paths, fmt.Sprint(topic.objects, p, "/")) {
			r.t.Fatalf("got no download for %s-%d, want records that are not cached", topic.name, p)
		}
	}
	return took.Round(time.Millisecond)
}

// readBesideReplay returns the times of the quiet team's reads during one replay.
func (r *neighborsRun) readBesideReplay() (reads []time.Duration) {
	var took time.Duration
	replayed := make(chan error, 1)
	go func() {
		var err error
		took, err = r.replayed.readAll(r.t.Context())
		replayed <- err
	}()
	time.Sleep(r.replayLead)
	for _, topic := range r.old[1:] {
		reads = append(reads, r.readUncached(topic))
	}
	r.must(<-replayed)
	rate := float64(r.replayed.records*r.replayed.valueBytes) / took.Seconds() / brokers
	r.t.Logf("beside a replay of %.1f s at %.1f MB/s per broker, the quiet team reads in %v", took.Seconds(), rate/1e6, reads)
	return reads
}

// watchPeriods logs each period when its records are acknowledged.
func (r *neighborsRun) watchPeriods(start time.Time, quiet, steady *pacedProducer) (periods []quietPeriod) {
	ctx := r.t.Context()
	var steal harness.StealMeter
	steal.Take()
	var stolenBefore int
	for i := range int(r.length / r.period) {
		end := time.Duration(i+1) * r.period
		select {
		case <-time.After(time.Until(start.Add(end))):
		case <-ctx.Done():
			return nil
		}
		stolen := steal.Take()
		activity := r.describeActivity()
		q, err := quiet.await(ctx, i)
		if err != nil {
			r.t.Errorf("quiet team: %v", err)
			return nil
		}
		s, err := steady.await(ctx, i)
		if err != nil {
			r.t.Errorf("steady team: %v", err)
			return nil
		}
		periods = append(periods, quietPeriod{percentileOf(q, 99), max(stolen, stolenBefore) >= maxStolenPercent})
		stolenBefore = stolen
		r.t.Logf("%4.0f s: quiet p50 %v, p99 %v, max %v; steady p99 %v; %d%% of the CPU stolen; %s",
			end.Seconds(), percentileOf(q, 50), percentileOf(q, 99), percentileOf(q, 100), percentileOf(s, 99), stolen, activity)
	}
	return periods
}

// percentileOf returns the least of the sorted times that the given percent of them do not exceed.
func percentileOf(sorted []time.Duration, percent int) time.Duration {
	return sorted[(len(sorted)*percent+99)/100-1].Round(100 * time.Microsecond)
}

func segmentsWrittenBy(reason string) string {
	return fmt.Sprintf("kaasd_cluster_segments_written_total{reason=%q}", reason)
}

// describeActivity returns what may explain a slow period. The counts are since the brokers started.
func (r *neighborsRun) describeActivity() string {
	var up, down int
	for _, link := range r.links {
		up = max(up, link.up.takeCarried())
		down = max(down, link.down.takeCarried())
	}
	percent := r.link * r.period.Seconds() / 100
	text := fmt.Sprintf("MinIO's slowest WAL write %v; busiest link %.0f%% up, %.0f%% down", r.takeSlowestWrite(), float64(up)/percent, float64(down)/percent)
	if !r.restarting.TryLock() {
		return text + "; restarting"
	}
	defer r.restarting.Unlock()
	m := r.Metrics(r.t)
	text += fmt.Sprintf("; %.0f WAL objects, %.0f hedges, %.0f checkpoints, %.0f merges, %.0f compactions",
		m["kaasd_cluster_wal_objects_total"], m["kaasd_cluster_wal_hedged_uploads_total"], m[segmentsWrittenBy("checkpoint")], m[segmentsWrittenBy("merge")], m[segmentsWrittenBy("compaction")])
	for _, reason := range []string{"bucket_behind", "budget", "metadata", "etcd_space", "etcd_unknown"} {
		if count := m[fmt.Sprintf("kaasd_cluster_fast_commit_fallbacks_total{reason=%q}", reason)]; count > 0 {
			text += fmt.Sprintf(", %.0f %s", count, reason)
		}
	}
	return text
}

// wantBackgroundWork checks that the run has included what could slow the quiet team.
func (r *neighborsRun) wantBackgroundWork() {
	reason := "checkpoint"
	switch {
	case r.keys > 0:
		reason = "compaction"
	case r.length >= 25*time.Minute:
		reason = "merge"
	}
	if got := r.Metrics(r.t)[segmentsWrittenBy(reason)]; got < brokers {
		r.t.Errorf("got %v segments from a %s since the restart, want at least %d", got, reason, brokers)
	}
}
