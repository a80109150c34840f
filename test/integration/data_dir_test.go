package integration

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/test/harness"
)

const (
	firstSegment    = "00000000000000000000.log"
	metadataSegment = "__kaasd_metadata-0/" + firstSegment
)

// dataDir is a broker on a directory that a test changes, as another program would.
type dataDir struct {
	*rawClient
	t      *testing.T
	dir    string
	broker *brokertest.Broker
	logs   *observer.ObservedLogs
}

// newDataDir starts a broker whose topic orders has 9 records.
func newDataDir(t *testing.T, options ...func(*broker.Config)) *dataDir {
	d := &dataDir{t: t, dir: filepath.Join(t.TempDir(), "data")}
	d.start(options...)
	d.newTopic("orders")
	appendMany(t, d.rawClient, "orders", 9, 100)
	return d
}

func (d *dataDir) start(options ...func(*broker.Config)) {
	d.t.Helper()
	core, logs := observer.New(zap.WarnLevel)
	d.broker, d.logs = brokertest.StartLogged(d.t, zap.New(core), append(options, withDataDir(d.dir))...), logs
	d.rawClient = dial(d.t, d.broker.Plain)
}

// kill continues with the files that a killed broker would leave.
func (d *dataDir) kill() {
	d.t.Helper()
	killed := copyRunning(d.t, d.dir)
	d.broker.Stop()
	d.dir = killed
}

func (d *dataDir) stop() { d.broker.Stop() }

// run runs a shell command in the directory.
func (d *dataDir) run(command string) {
	d.t.Helper()
	harness.Run(d.t, harness.Command("sh", "-ec", `cd "$0"; `+command, d.dir))
}

// files returns the content of each file in the directories that match a pattern, by its path in there.
func (d *dataDir) files(pattern string) map[string]string {
	d.t.Helper()
	files := map[string]string{}
	dirs, err := filepath.Glob(filepath.Join(d.dir, pattern))
	noErrors(d.t, err)
	for _, dir := range dirs {
		noErrors(d.t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			content, err := os.ReadFile(filepath.Join(dir, name))
			files[name] = string(content)
			return err
		}))
	}
	return files
}

func (d *dataDir) expectFiles(pattern string, want map[string]string) {
	d.t.Helper()
	if diff := cmp.Diff(want, d.files(pattern)); diff != "" || len(want) == 0 {
		d.t.Errorf("%s does not have its %d files:\n%s", pattern, len(want), diff)
	}
}

func (d *dataDir) expectLogged(text string) {
	d.t.Helper()
	if all := fmt.Sprint(d.logs.All()); !strings.Contains(all, text) {
		d.t.Errorf("no warning or error names %q: %s", text, all)
	}
}

// expectLoss checks the gauge behind the critical KaasdRecordsLost.
func (d *dataDir) expectLoss(want bool) {
	d.t.Helper()
	if got := scrape(d.t, d.broker).sum("kaasd_storage_last_loss_timestamp_seconds", "cause", "damage") > 0; got != want {
		d.t.Errorf("records count as lost: got %t, want %t", got, want)
	}
}

func (d *dataDir) expectEnd(topic string, want int64) {
	d.t.Helper()
	if got := endOffset(d.rawClient, topic); got != want {
		d.t.Errorf("%s ends at %d, want %d", topic, got, want)
	}
}

func (d *dataDir) awaitGone(pattern string) {
	d.t.Helper()
	harness.Eventually(d.t, func() error {
		if left, _ := filepath.Glob(filepath.Join(d.dir, pattern)); len(left) > 0 {
			return fmt.Errorf("%s is left", left)
		}
		return nil
	})
}

func afterKillAndStop(t *testing.T, test func(t *testing.T, end func(*dataDir))) {
	t.Parallel()
	t.Run("killed", func(t *testing.T) { test(t, (*dataDir).kill) })
	t.Run("stopped", func(t *testing.T) { test(t, (*dataDir).stop) })
}

func TestOtherProgramsFilesStay(t *testing.T) {
	afterKillAndStop(t, func(t *testing.T, end func(*dataDir)) {
		d := newDataDir(t)
		d.newTopic("old")
		appendMany(t, d.rawClient, "old", 2, 100)
		d.run("cp -a old-0 old.bak-0")
		d.deleteTopic("old")
		end(d)
		d.run(`cp -a orders-0 orders-0.bak-20270105; echo torn >>orders-0.bak-20270105/` + firstSegment + `
			cp -a orders-0 orders-20270105; cp -a __kaasd_groups-0 __kaasd_groups-0.bak-1 || cp -a __kaasd_metadata-0 __kaasd_groups-0.bak-1
			mkdir ../other notes.to-delete; ln -s ../other disk-0; echo x >report-2027
			for f in ../other/a.tmp ../other/b notes.to-delete/` + firstSegment + ` orders-0/notes.tmp; do echo x >$f; done`)
		kept := map[string]map[string]string{}
		for _, dir := range []string{"orders-0.bak-20270105", "orders-20270105", "old.bak-0", "__kaasd_groups-0.bak-1", "disk-0", "notes.to-delete"} {
			kept[dir] = d.files(dir)
		}
		d.start()
		for _, name := range []string{"orders-0.bak-20270105", "disk-0", "report-2027"} {
			d.expectLogged(name)
		}
		d.expectLoss(false)
		d.expectEnd("orders", 9)
		for _, topic := range []string{"disk", "old.bak"} { // no client can erase them either
			d.newTopic(topic)
			offsetAt(d.rawClient, topic, -1)
			d.deleteTopic(topic)
		}
		d.deleteTopic("orders")
		d.awaitGone("orders-0.*-delete/partition.metadata") // the last of its own files
		d.stop()
		for dir, files := range kept {
			d.expectFiles(dir, files)
		}
		d.expectFiles("orders-0.*-delete", map[string]string{"notes.tmp": "x\n"})
	})
}

func TestUnknownLogIsSetAside(t *testing.T) {
	afterKillAndStop(t, func(t *testing.T, end func(*dataDir)) {
		d := newDataDir(t)
		d.run("cp " + metadataSegment + " earlier")
		d.newTopic("invoices")
		appendMany(t, d.rawClient, "invoices", 9, 100)
		stopped := *d // after a kill, only the write-ahead log of the copy may have the records
		end(d)
		records := stopped.files("invoices-0")[firstSegment]
		d.run("mv earlier " + metadataSegment + "; rm -f checkpoint; test -e clean || truncate -s 0 invoices-0/*.log")
		d.start()
		if got := d.files("invoices-0.*-stray")[firstSegment]; got != records || got == "" {
			t.Errorf("the log that was set aside has %d bytes, want %d", len(got), len(records))
		}
		d.expectLogged("invoices-0")
		d.expectLoss(true)
		d.newTopic("invoices")
		appendMany(t, d.rawClient, "invoices", 2, 100)
		end(d)
		d.start()
		d.expectEnd("invoices", 2)
		d.expectLoss(false)
	})
}

func TestStartFinishesAnInterruptedDeletion(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]string{"with its ID": "true", "without its ID": ": >orders-0/partition.metadata"} {
		for _, recreated := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/recreated=", recreated), func(t *testing.T) {
				d := newDataDir(t)
				d.run("cp -a orders-0 earlier")
				d.deleteTopic("orders")
				d.awaitGone("orders-0*")
				if recreated {
					d.newTopic("orders")
				}
				d.kill()
				d.run("mv earlier orders-0; " + damage)
				d.start()
				d.awaitGone("orders-0*")
				d.expectLoss(false)
				if recreated {
					d.expectEnd("orders", 0)
				}
			})
		}
	}
}

func TestDeletedLogThatWasPutBackIsSetAside(t *testing.T) {
	t.Parallel()
	d := newDataDir(t)
	d.run("cp -a orders-0 earlier")
	files := d.files("earlier")
	d.deleteTopic("orders")
	d.stop()
	d.run("mv earlier orders-0")
	d.start()
	d.expectFiles("orders-0.*-stray", files)
	d.expectLoss(false)
}

func TestPartitionIsServedWithoutItsIDAndBehindALink(t *testing.T) {
	afterKillAndStop(t, func(t *testing.T, end func(*dataDir)) {
		for _, change := range []string{": >orders-0/partition.metadata", "mv orders-0 ../moved; ln -s ../moved orders-0"} {
			d := newDataDir(t)
			end(d)
			d.run(change)
			d.start()
			appendMany(t, d.rawClient, "orders", 1, 100)
			d.expectEnd("orders", 10)
			d.expectLoss(false)
		}
	})
}

func TestFailedStartChangesNoPartition(t *testing.T) {
	afterKillAndStop(t, func(t *testing.T, end func(*dataDir)) {
		d := newDataDir(t)
		end(d)
		d.run("echo torn >>orders-0/" + firstSegment + "; printf xxxx | dd bs=1 seek=70 conv=notrunc of=" + metadataSegment)
		files, wal := d.files("orders-0"), d.files("wal")
		if _, killed := wal["0-0.wal"]; killed {
			delete(wal, "spare") // a recovery first frees that space
		}
		if _, bad := errors.AsType[*broker.BadFile](startError(t, withDataDir(d.dir))); !bad {
			t.Error("the broker has accepted a corrupt metadata log")
		}
		d.expectFiles("orders-0", files)
		if diff := cmp.Diff(wal, d.files("wal")); diff != "" {
			t.Error("the write-ahead log has changed")
		}
	})
}

func frequentCheckpoints(c *broker.Config) { c.Storage.CheckpointInterval = 10 * time.Millisecond }

func TestLogWhoseFilesVanishGoesOffline(t *testing.T) {
	t.Parallel()
	const segment = "orders-0/" + firstSegment
	for command, named := range map[string]string{
		"rm -rf * || true":                        segment,
		"rm orders-0/*.log":                       segment,
		"mv orders-0 elsewhere":                   segment,
		"cp " + segment + " x; mv x " + segment:   segment,
		"truncate -s 0 " + segment:                segment,
		"rm " + metadataSegment:                   metadataSegment,
		"cd ..; mv data old; cp -a old data || :": "data: it has been removed or replaced",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			d := newDataDir(t, frequentCheckpoints)
			eventually(t, "the file has the records", func() bool {
				info, err := os.Stat(filepath.Join(d.dir, segment))
				return err == nil && info.Size() > 0
			})
			d.run(command)
			// A request during which the log goes offline would lose its connection.
			eventually(t, "a log is offline", func() bool { return scrape(t, d.broker).sum("kaasd_storage_offline_logs") > 0 })
			eventually(t, "records are rejected", func() bool {
				got, _ := d.produce("orders", batch(100))
				return got.ErrorCode == kafka.KafkaStorageError
			})
			if named == metadataSegment && len(d.fetchOne(11, fetchRequest("orders", 0)).Records.Bytes) == 0 {
				t.Error("the records cannot be saved")
			}
			if err := d.broker.TryStop(); err == nil {
				t.Error("the broker has stopped cleanly")
			}
			if !strings.Contains(command, "cd ..") { // the log may notice that before the store
				d.expectLogged(named)
			}
		})
	}
}

func TestWALReplacesVanishedRecords(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"rm orders-0/*.log", "rm -r orders-0"} {
		d := newDataDir(t)
		d.stop()
		d.start()
		appendMany(t, d.rawClient, "orders", 5, 100)
		d.run(command)
		if err := d.broker.TryStop(); err == nil {
			t.Errorf("%s: the broker has stopped cleanly", command)
		}
		d.start()
		if got := len(batches(t, d.fetchOne(11, fetchRequest("orders", 9)).Records.Bytes)); got != 5 {
			t.Errorf("%s: got %d of the 5 batches since the last checkpoint", command, got)
		}
		d.expectLoss(true)
	}
}

func TestDeletionThatACleanCheckpointLacksIsFinished(t *testing.T) {
	t.Parallel()
	d := newDataDir(t)
	d.stop()
	d.run("cp -a orders-0 earlier; cp checkpoint earlier.checkpoint")
	d.start()
	d.deleteTopic("orders")
	d.stop()
	d.run("mv earlier orders-0; (grep -v orders checkpoint | sed '$d'; grep orders earlier.checkpoint) >checkpoint.body")
	body := d.files(".")["checkpoint.body"]
	sum := crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli))
	noErrors(t, os.WriteFile(filepath.Join(d.dir, "checkpoint"), fmt.Appendf(nil, "%scrc32c %08x\n", body, sum), 0o600))
	d.start()
	d.awaitGone("orders-0*")
	d.expectLoss(false)
}

func TestRebuildableFilesMayVanish(t *testing.T) {
	t.Parallel()
	d := newDataDir(t, frequentCheckpoints)
	d.newTopic("rolled", topicConfig("segment.bytes", "1048576"))
	appendMany(t, d.rawClient, "rolled", 4, 600_000)
	clusterID := d.broker.ClusterID()
	d.run("rm -r wal meta.properties LOCK rolled-0/*.index; until [ -e meta.properties ] && [ -e wal ]; do sleep 0.01; done")
	if err := startError(t, withDataDir(d.dir)); !strings.Contains(fmt.Sprint(err), "is in use") {
		t.Errorf("a second broker got %v, want the directory in use", err)
	}
	appendMany(t, d.rawClient, "orders", 1, 100)
	d.stop()
	d.start()
	d.expectEnd("orders", 10)
	d.expectLoss(false)
	if got := d.broker.ClusterID(); got != clusterID {
		t.Errorf("the cluster ID is %s, want %s", got, clusterID)
	}
}

func TestLostPropertiesStopTheStartUntilTheyAreReplaced(t *testing.T) {
	afterKillAndStop(t, func(t *testing.T, end func(*dataDir)) {
		node := func(c *broker.Config) { c.NodeID = 7 }
		for _, loss := range []string{"rm meta.properties", ": >meta.properties", "head -c 200 /dev/zero >meta.properties"} {
			d := newDataDir(t, node)
			for range 5 { // each raises the leader epoch, and leaves it in no log
				d.stop()
				d.start(node)
			}
			epoch := offsetAt(d.rawClient, "orders", -1).LeaderEpoch
			d.commitTo("billing", "orders", 50)
			end(d)
			d.run(loss + "; test -e clean || rm __kaasd_groups-0/*.log")
			files := d.files("orders-0")
			err := startError(t, withDataDir(d.dir), node)
			if _, bad := errors.AsType[*broker.BadFile](err); !bad || !strings.Contains(err.Error(), "kaasd storage mark-restored") {
				t.Fatalf("%s: got %v, want a bad file and its remedy", loss, err)
			}
			d.expectFiles("orders-0", files)

			noErrors(t, segment.MarkRestored(vfs.OS(), d.dir, func(string) error { return nil }))
			d.start(node, func(c *broker.Config) { c.ClusterID = "5L6g3nShT-eMCtK--X86sw" })
			if got := d.committedOffsetOf("billing", "orders"); got != 9 {
				t.Errorf("%s: the group is at %d, want 9", loss, got)
			}
			if got := offsetAt(d.rawClient, "orders", -1).LeaderEpoch; got <= epoch {
				t.Errorf("%s: the leader epoch is %d, want more than %d", loss, got, epoch)
			}
			d.stop()
			if err := startError(t, withDataDir(d.dir)); !strings.Contains(fmt.Sprint(err), "node.id 7") {
				t.Errorf("%s: another node got %v, want the directory to belong to node 7", loss, err)
			}
		}
	})
}

func TestMarkRestoredReplacesOnlyTheLostPropertiesOfLogs(t *testing.T) {
	t.Parallel()
	d := newDataDir(t)
	d.stop()
	d.run("echo version=99 >meta.properties; mkdir -p ../first/wal; : >../first/meta.properties")
	first := filepath.Join(d.dir, "../first")
	for _, dir := range []string{d.dir, first, t.TempDir()} {
		if err := segment.MarkRestored(vfs.OS(), dir, func(string) error { return nil }); err == nil {
			t.Errorf("%s was marked", dir)
		}
	}
	brokertest.Start(t, withDataDir(first)) // its first start was interrupted
}
