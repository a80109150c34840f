//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const (
	mib             = 1 << 20
	bulkSegmentSize = 2 * mib
)

// ledgerTopics get records whose values are unique. A transaction writes to the last two.
var ledgerTopics = []string{"events", "debits", "credits"}

// backupSite is a broker and the object store of its backups.
type backupSite struct {
	*harness.Broker
	t     *testing.T
	store *harness.MinIO
	env   []string
}

func newBackupSite(t *testing.T) *backupSite {
	return backupSiteOf(t, harness.RunSingleNode(t, "--quota-model=kafka", "--group-initial-rebalance-delay-ms=0"))
}

func backupSiteOf(t *testing.T, b *harness.Broker) *backupSite {
	s := &backupSite{Broker: b, t: t, store: harness.RunMinIO(t)}
	home := t.TempDir()
	harness.Must(t, os.Symlink(s.Binary, filepath.Join(home, "kaasd")))
	harness.Must(t, os.WriteFile(filepath.Join(home, "password"), []byte(rand.Text()), 0o600))
	s.env = []string{
		"HOME=" + home,
		"PATH=" + strings.Join([]string{home, harness.Cache("restic", "bin"), harness.Cache("rclone", "bin"), os.Getenv("PATH")}, ":"),
		"KAASD_DATA_DIR=" + s.DataDir,
		"AWS_ACCESS_KEY_ID=" + s.store.AccessKey,
		"AWS_SECRET_ACCESS_KEY=" + s.store.SecretKey,
		"RESTIC_REPOSITORY=s3:" + s.store.URL() + "/" + s.store.Bucket + "/restic",
		"RESTIC_PASSWORD_FILE=" + filepath.Join(home, "password"),
		"RCLONE_CONFIG=" + os.DevNull,
		"RCLONE_CONFIG_BACKUP_TYPE=s3",
		"RCLONE_CONFIG_BACKUP_PROVIDER=Minio",
		"RCLONE_CONFIG_BACKUP_ENDPOINT=" + s.store.URL(),
		"RCLONE_CONFIG_BACKUP_ACCESS_KEY_ID=" + s.store.AccessKey,
		"RCLONE_CONFIG_BACKUP_SECRET_ACCESS_KEY=" + s.store.SecretKey,
	}
	return s
}

// block returns the first shell block of the guide that contains text.
func (s *backupSite) block(text string) string {
	return harness.ShellBlock(s.t, "docs/backup.md", text)
}

func (s *backupSite) hourlyScript() string {
	return filepath.Join(harness.Root(), "deploy/backup/restic.sh")
}

func (s *backupSite) shell(script string) string {
	s.t.Helper()
	cmd := harness.Command("/bin/sh", "-ec", script)
	cmd.Dir, cmd.Env = s.t.TempDir(), s.env
	return harness.Run(s.t, cmd)
}

// upload runs a script, and returns by how many bytes the bucket has grown.
func (s *backupSite) upload(script string) int64 {
	size := func() (bytes int64) {
		for info := range s.store.Client.ListObjects(s.t.Context(), s.store.Bucket, minio.ListObjectsOptions{Recursive: true}) {
			harness.Must(s.t, info.Err)
			bytes += info.Size
		}
		return bytes
	}
	before := size()
	s.t.Log(s.shell(script))
	return size() - before
}

func (s *backupSite) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Address), kgo.ProducerLinger(0))...)
	harness.Must(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// incompressible returns a record of an eighth of a MiB.
func incompressible() *kgo.Record {
	r := &kgo.Record{Topic: "bulk", Value: make([]byte, mib/8)}
	_, _ = rand.Read(r.Value) // never fails
	return r
}

func (s *backupSite) writeBulk(bytes int) {
	client := s.connect()
	for range bytes / (mib / 8) {
		harness.Must(s.t, client.ProduceSync(s.t.Context(), incompressible()).FirstErr())
	}
}

// startLoad runs an idempotent and a transactional producer, whose values begin with prefix. With
// commit, the group "stopped" commits each event. await returns after 50 more steps of each producer.
func (s *backupSite) startLoad(prefix string, commit bool) (await func(), stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	var steps []chan struct{}
	repeat := func(step func(value []byte) error) {
		done := make(chan struct{})
		steps = append(steps, done)
		wg.Go(func() {
			defer close(done)
			for n := 0; ctx.Err() == nil; n++ {
				if err := step(fmt.Append(nil, prefix, n)); err != nil && ctx.Err() == nil {
					s.t.Errorf("load: %v", err)
					return
				}
				select {
				case done <- struct{}{}:
				case <-time.After(20 * time.Millisecond):
				}
			}
		})
	}
	idempotent := s.connect()
	repeat(func(value []byte) error {
		r, err := idempotent.ProduceSync(ctx, &kgo.Record{Topic: "events", Value: value}).First()
		if err != nil || !commit {
			return err
		}
		offsets := kadm.Offsets{}
		offsets.AddOffset("events", 0, r.Offset+1, -1)
		return kadm.NewClient(idempotent).CommitAllOffsets(ctx, "stopped", offsets)
	})
	transactional := s.connect(kgo.TransactionalID("transfers"))
	repeat(func(value []byte) error {
		if err := transactional.BeginTransaction(); err != nil {
			return err
		}
		// A stop must not leave the transaction open, so these calls outlive ctx.
		ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
		defer cancel()
		for _, topic := range ledgerTopics[1:] {
			if err := transactional.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
				return err
			}
		}
		return transactional.EndTransaction(ctx, kgo.TryCommit)
	})
	await = func() {
		for range 50 {
			for _, done := range steps {
				<-done
			}
		}
	}
	stop = func() {
		cancel()
		wg.Wait()
	}
	s.t.Cleanup(stop)
	return await, stop
}

// endLedger appends a last record to each of ledgerTopics, and returns their committed records.
func (s *backupSite) endLedger(last string) map[string][]*kgo.Record {
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	client := s.connect(kgo.ConsumeTopics(ledgerTopics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for _, topic := range ledgerTopics {
		harness.Must(s.t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(last)}).FirstErr())
	}
	records := map[string][]*kgo.Record{}
	for ended := 0; ended < len(ledgerTopics); {
		fetches := client.PollFetches(ctx)
		harness.Must(s.t, fetches.Err())
		for _, r := range fetches.Records() {
			records[r.Topic] = append(records[r.Topic], r)
			if string(r.Value) == last {
				ended++
			}
		}
	}
	return records
}

func (s *backupSite) startJavaMember(group, topics string) *harness.Process {
	p, err := harness.Start(harness.Tool("consumer.ConsoleConsumer", "--bootstrap-server", s.Address, "--group", group,
		"--include", topics, "--from-beginning", "--isolation-level", "read_committed"))
	harness.Must(s.t, err)
	s.t.Cleanup(p.Kill)
	return p
}

// awaitRecords waits until a member has printed each value as often as records have it.
func (s *backupSite) awaitRecords(member *harness.Process, records []*kgo.Record) {
	s.t.Helper()
	harness.Eventually(s.t, func() error {
		printed := map[string]int{}
		for line := range strings.Lines(member.Output()) {
			printed[strings.TrimSpace(line)]++
		}
		for _, r := range records {
			printed[string(r.Value)]--
			if printed[string(r.Value)] < 0 {
				return fmt.Errorf("the Java group has skipped %s at offset %d of %s:\n%s", r.Value, r.Offset, r.Topic, member.Tail())
			}
		}
		return nil
	})
}

func (s *backupSite) configs(args ...string) string {
	return harness.RunTool(s.t, "ConfigCommand", append(args, "--bootstrap-server", s.Address, "--client", "greedy")...)
}

func (s *backupSite) lastBackup(kind string) float64 {
	return s.Metrics(s.t)[`kaasd_backup_last_success_timestamp_seconds{kind="`+kind+`"}`]
}

func TestResticBackupOutlivesTheDisk(t *testing.T) {
	t.Parallel()
	s := newBackupSite(t)
	for _, topic := range ledgerTopics {
		harness.CreateTopic(t, []string{s.Address}, topic, 1, nil)
	}
	harness.CreateTopic(t, []string{s.Address}, "bulk", 1, map[string]*string{"segment.bytes": new(fmt.Sprint(bulkSegmentSize))})
	running := s.startJavaMember("running", strings.Join(ledgerTopics, "|"))
	s.configs("--alter", "--add-config", "producer_byte_rate=10240,consumer_byte_rate=20480")
	s.shell("restic init")
	awaitLoad, stopLoad := s.startLoad("original-", true)

	const oldBytes, newBytes = 48 * mib, 8 * mib
	s.writeBulk(oldBytes)
	first := s.upload(s.hourlyScript())
	s.writeBulk(newBytes)
	awaitLoad()
	began := float64(time.Now().Unix())
	second := s.upload(s.hourlyScript())
	t.Logf("restic uploaded %d bytes for %d of records, and then %d for %d new ones", first, oldBytes, second, newBytes)
	if most := int64(newBytes + bulkSegmentSize + mib); first < oldBytes || second < newBytes || second > most {
		t.Errorf("want at least the records each time, and at most %d bytes the second time", most)
	}
	if got := s.lastBackup("uploaded"); got < began || s.lastBackup("full") != 0 {
		t.Errorf("got the upload time %f, want at least %f, and no full backup", got, began)
	}

	// Both groups get ahead of the backup.
	awaitLoad()
	stopLoad()
	s.awaitRecords(running, s.endLedger("lost")["events"])
	s.Kill()
	harness.Must(t, os.RemoveAll(s.DataDir))
	s.shell(s.block(`--target "$KAASD_DATA_DIR"`))
	running.Pause() // so that new records have taken lost offsets when the member sees the log again
	harness.Must(t, s.Start())
	if got := s.lastBackup("linked"); got < began {
		t.Errorf("got the backup time %f after the restore, want at least %f", got, began)
	}
	s.checkRecords(running)
	s.checkQuotas()
	s.checkRclone()
}

// checkRecords writes to the restored broker. running is a paused member from before the restore.
func (s *backupSite) checkRecords(running *harness.Process) {
	offsets, err := kadm.NewClient(s.connect()).FetchOffsets(s.t.Context(), "stopped")
	harness.Must(s.t, err)
	committed := offsets["events"][0].At
	awaitLoad, stopLoad := s.startLoad("restored-", false)
	awaitLoad()
	awaitLoad()
	stopLoad()
	records := s.endLedger("end")
	running.Resume()

	sameValue := func(a, b *kgo.Record) bool { return string(a.Value) == string(b.Value) }
	if !slices.EqualFunc(records["debits"], records["credits"], sameValue) {
		s.t.Errorf("got %d debits and %d credits, want the same transactions", len(records["debits"]), len(records["credits"]))
	}
	events := records["events"]
	restoredEnd := slices.IndexFunc(events, func(r *kgo.Record) bool { return !strings.HasPrefix(string(r.Value), "original-") })
	if committed < 49 || committed > int64(restoredEnd) {
		s.t.Fatalf("got the committed offset %d, want 49 to %d", committed, restoredEnd)
	}
	s.awaitRecords(s.startJavaMember("stopped", "events"), events[committed:])
	s.awaitRecords(running, slices.Concat(events, records["debits"], records["credits"]))
}

func (s *backupSite) checkQuotas() {
	described := s.configs("--describe")
	for _, want := range []string{"producer_byte_rate=10240", "consumer_byte_rate=20480"} {
		if !strings.Contains(described, want) {
			s.t.Errorf("kafka-configs.sh printed %q, want %s", described, want)
		}
	}
	greedy := s.connect(kgo.ClientID("greedy"))
	for range 4 {
		greedy.Produce(s.t.Context(), incompressible(), nil)
	}
	const throttled = `kaasd_quota_entity_throttled_requests_total{client_id="greedy",quota="produce",user=""}`
	harness.Eventually(s.t, func() error {
		if s.Metrics(s.t)[throttled] == 0 {
			return fmt.Errorf("%s is 0", throttled)
		}
		return nil
	})
}

// checkRclone runs the script for rclone. Each backup has one more topic.
func (s *backupSite) checkRclone() {
	script := func(action string) string {
		return filepath.Join(harness.Root(), "deploy/backup/rclone.sh") + " " + action + " backup:kaasd"
	}
	s.shell("rclone mkdir backup:kaasd\n" + script("init"))
	for _, topic := range []string{"fifth", "sixth"} {
		harness.CreateTopic(s.t, []string{s.Address}, topic, 1, nil)
		harness.Must(s.t, s.connect().ProduceSync(s.t.Context(), &kgo.Record{Topic: topic}).FirstErr())
		s.shell(script("save"))
	}
	s.Kill()
	harness.Must(s.t, os.RemoveAll(s.DataDir))
	if out := s.shell(script("restore")); !strings.Contains(out, "checked 6 topics") {
		s.t.Errorf("got %q, want the second backup, which has 6 topics", out)
	}
	if out := s.shell("rclone copy backup:kaasd/1 first; kaasd storage verify first"); !strings.Contains(out, "checked 5 topics") {
		s.t.Errorf("got %q, want the first backup, which has 5 topics", out)
	}
}
