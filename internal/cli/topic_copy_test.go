package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/topiccmd/topiccopy"
	"kaasd/internal/codec/record"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

const firstSegment = "/00000000000000000000.log"

// copySite is a broker on disk with the namespaces a and b.
type copySite struct {
	sharedBroker
	a, b sharedBroker
	data string
}

func startCopySite(t *testing.T) copySite {
	t.Parallel()
	data := t.TempDir()
	operator := startShared(t, func(c *broker.Config) { c.DataDir = data })
	for _, name := range []string{"a", "b"} {
		operator.must("tenant create " + name + " --namespace --client-properties DIR/" + name + ".properties")
	}
	return copySite{operator, operator.as("a"), operator.as("b"), data}
}

func (s copySite) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s copySite) client(as sharedBroker, opts ...kgo.Opt) *client.Cluster {
	opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerLinger(0))
	return connectAs(s.t, client.Options{CommandConfig: client.Input{Value: as.login}}, opts...)
}

func (s copySite) write(c *client.Cluster, topic string, values ...string) {
	s.t.Helper()
	for _, value := range values {
		s.ok(c.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Key: []byte(value[:1]), Value: []byte(value)}).FirstErr())
	}
}

// backup backs up a copy of an idle broker's files, because that broker has no control socket.
func (s copySite) backup(data string) string {
	var from string
	awaitMatch(s.t, "<nil>", func() string { // a temporary file can vanish, and records can still be buffered
		from = s.t.TempDir()
		if err := os.CopyFS(from, os.DirFS(data)); err != nil {
			return err.Error()
		}
		return fmt.Sprint(segment.CheckReplayed(vfs.OS(), from))
	})
	dir := filepath.Join(s.t.TempDir(), "backup")
	mustRun(s.t, nil, "storage", "backup", dir, "--data-dir", from)
	return dir
}

func (s copySite) files(dir string) map[string]string {
	files := map[string]string{}
	s.ok(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	}))
	return files
}

func TestCopyBringsADeletedTopicBack(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t --partitions 2 --config message.timestamp.type=LogAppendTime --config cleanup.policy=compact,delete")
	s.a.must("topic create other")
	producer := s.client(s.a)
	s.write(producer, "t", "0", "1", "2", "3", strings.Repeat("4", 2<<20), "5") // one fits only when compressed
	s.write(producer, "other", "x")
	s.a.must("topic trim t --partition 0 --to 2 --yes")
	s.a.must("group reset g --topic t --to 3 --yes")
	s.a.must("group reset queue --share --topic t --to 4 --yes")
	s.must("group reset lake --topic a.t --to 5 --yes")
	state := func(as sharedBroker) string {
		configs, err := s.client(as).TopicConfigs(t.Context(), "t")
		s.ok(err)
		return fmt.Sprint(configs) + regexp.MustCompile(`"offset":\d+`).ReplaceAllString(as.must("topic consume t -o json"), "")
	}
	want := state(s.a)
	backup := s.backup(s.data)
	s.ok(os.RemoveAll(backup + "/a.other-0"))
	before := s.files(backup)
	s.a.must("topic delete t --yes")

	s.wantError("topic copy t --from-backup "+backup, exit.Failed, "full name: a.t")
	s.wantError("topic copy --tenant a --from-backup "+backup, exit.Input, "damaged or incomplete.*a.other-0.*the directory is missing")
	s.want("topic copy a.t --dry-run --from-backup "+backup, "would copy topic a.t to a.t: 2 partitions", "would move group a.g")
	s.a.must("topic create t --partitions 1 --config retention.ms=1h") // as a client or a deployment would
	s.want("topic copy a.t --from-backup "+backup, "2 partitions, 4 records", "moved group lake", "loses its retention.ms", "void")
	s.want("group export lake", `\Aa.t,0,3\n`)
	s.b.want("topic copy t --tenant a --from-backup "+backup, "copied topic a.t to t", "group lake is not moved")
	for _, team := range []sharedBroker{s.a, s.b} {
		if state(team) != want {
			t.Errorf("%s: the configs or records of the copy differ", team.login)
		}
		team.want("group export g", `\At,0,1\nt,1,0\n`)
		team.want("group export queue", `t,0,2\n`)
	}
	s.b.want("cluster compare --from-command-config DIR/a.properties --skip acls,quotas --exclude other --from-bootstrap "+s.address, "gaps: 0")
	if !maps.Equal(s.files(backup), before) {
		t.Error("the backup has changed")
	}
}

func TestCopyBesideAnIntactTopic(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t")
	s.write(s.client(s.a), "t", "0", "1", "2")
	s.a.must("group reset ahead --topic t --to 1 --yes")
	s.a.must("group reset idle --topic t --to 1 --yes")
	s.a.must("group reset done --topic t --to 3 --yes")
	command := "topic copy t --tenant a --from-backup " + s.backup(s.data)

	s.want(command+" --to short", "a.t to a.short:")
	s.want(command+" --to a.full", "a.t to a.full:")
	s.b.want(command+" --to short", "a.t to short:")
	s.a.want("topic consume short", `\A0\n1\n2\n`)

	s.a.must("group reset ahead --topic t --to 3 --yes")
	for _, flags := range []string{" --dry-run", ""} {
		s.wantError(command+flags, exit.Failed, `repeat records: a\.ahead from offset 3 to 1 in a\.t-0 \(pass --skip-groups`)
	}
	s.must(command + " --skip-groups")
	s.a.want("group export ahead", `t,0,3\n`)
	s.a.must("group delete ahead --yes")
	s.must(command)
	s.a.want("group export ahead", `t,0,1\n`)
}

func TestCopySelectsATenantsTopics(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t")
	s.must("topic create foreign")
	command := "topic copy --dry-run --from-backup " + s.backup(s.data)
	s.wantWithout(command+" --tenant a", "foreign")
	s.wantError(command+" --tenant b", exit.Failed, "no topics to copy")
	s.wantError(command+" --tenant c", exit.Usage, `no tenant "c"`)
	s.b.wantError("topic copy --tenant a --from-command-config DIR/a.properties", exit.Usage, "inside a namespace, use --all")

	s.must("tenant delete b --yes") // the operator now sees one tenant, as a member does
	s.want(command+" --tenant a", "a.t to a.t:")
}

func TestCopyStopsReadingABackupWhenInterrupted(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t")
	s.write(s.client(s.a), "t", "0", "1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	backup, err := topiccopy.OpenBackup(ctx, vfs.OS(), s.backup(s.data))
	s.ok(err)
	defer backup.Close()
	err = backup.Read(ctx, &client.Partition{Topic: "a.t", Stable: 2}, 0, false, func(record.Batch) error {
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

func TestCopyTakesOnlyCommittedRecords(t *testing.T) {
	s := startCopySite(t)
	ctx := t.Context()
	s.a.must("topic create t")
	first, second := s.client(s.a, kgo.TransactionalID("first")), s.client(s.a, kgo.TransactionalID("second"))
	begin := func(c *client.Cluster, value, group string) {
		s.ok(c.BeginTransaction())
		s.write(c, "t", value)
		if group != "" {
			s.commitInTransaction(c, group, 4)
		}
	}
	begin(first, "aborted", "")
	s.ok(first.EndTransaction(ctx, kgo.TryAbort))
	begin(first, "committed", "")
	s.ok(first.EndTransaction(ctx, kgo.TryCommit))
	begin(first, "open", "undecided")
	begin(second, "decided", "decided")
	s.write(s.client(s.a), "t", "plain")
	s.b.want("topic copy --all --from-command-config DIR/a.properties", `up to offset 4 of 7, where the transaction of "first" is open`, "last stable offsets")
	s.b.want("topic consume t", `\Acommitted\n\z`)

	// A backup between a decision and its markers has more of the transaction log, and of no other.
	cut := s.backup(s.data)
	s.ok(second.EndTransaction(ctx, kgo.TryCommit))
	const log = "/__kaasd_transactions-0" + firstSegment
	old := s.files(cut)[cut+log]
	current, err := os.ReadFile(s.backup(s.data) + log)
	s.ok(err)
	end := len(old)
	for decided := false; !decided; { // the coordinator may settle the first ID meanwhile
		batch, _, err := record.Next(current[end:])
		s.ok(err)
		end += len(batch)
		decided = strings.Contains(string(batch), "a.second")
	}
	s.ok(os.WriteFile(cut+log, current[:end], 0o600))
	s.ok(os.Remove(cut + "/clean"))

	s.b.want("topic copy a.t --from-backup "+s.backup(cut), `3 records \(the target already had 1\)`)
	s.b.want("topic consume t", `\Acommitted\ndecided\nplain\n\z`)
	s.b.want("group export", `\Adecided,t,0,1\nexported 1 offset`)

	keep := "topic copy a.t --to kept --keep-offsets --from-backup " + s.backup(cut)
	s.b.wantError(keep, exit.Failed, "from offset 5 of a.t-0 follow an open transaction.*--abort-open")
	s.b.want(keep+" --abort-open", "2 new records", "is open at offset 4", "used again")
	s.b.want("topic consume kept -o json", `\A.*"offset":2,.*committed.*\n.*"offset":5,.*decided.*\n.*"offset":6,.*plain.*\n\z`)
	s.b.want("group export decided", `kept,0,4\n`)
}

func TestCopyOfABackupContinuesWithItsOpenTransaction(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t")
	s.write(s.client(s.a), "t", "plain")
	producer := s.client(s.a, kgo.TransactionalID("first"))
	s.ok(producer.BeginTransaction())
	s.write(producer, "t", "open")
	s.b.want("topic copy a.t --keep-offsets --from-backup "+s.backup(s.data), "up to offset 1 of 2, where the transaction of producer")
	s.ok(producer.EndTransaction(t.Context(), kgo.TryCommit))
	s.b.want("topic copy a.t --keep-offsets --from-backup "+s.backup(s.data), "1 new record")
	s.b.want("topic consume t", `\Aplain\nopen\n\z`)
	s.b.wantError("topic copy t --keep-offsets --abort-open --from-bootstrap "+s.address, exit.Usage, "needs --from-backup")
}

func TestCopyStopsBeforeItChangesAnything(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t --config retention.ms=-1")
	old := &kgo.Record{Topic: "t", Value: []byte("old"), Timestamp: time.Now().AddDate(0, -1, 0)}
	s.ok(s.client(s.a).ProduceSync(t.Context(), old).FirstErr())
	s.a.must("group reset g --topic t --to latest --yes")
	s.b.must("topic create used")
	s.b.must("topic create wide --partitions 2")
	s.b.must("topic produce used")
	s.ok(s.client(s.b, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("used")).PollFetches(t.Context()).Err())
	state := func() string { return s.b.must("topic list") + s.b.must("topic describe used") }
	before := state()

	const command = "topic copy t --from-command-config DIR/a.properties "
	s.b.wantError(command, exit.Failed, "have members on the target.*: g .*--skip-groups")
	s.b.wantError(command+"--skip-groups --to used", exit.Failed, "used-0 has records that are not.*--to")
	s.b.wantError(command+"--to wide", exit.Failed, "has 2 partitions")
	s.b.wantError(command+"--delete-config retention.ms", exit.Failed, "retention.ms=604800000 would delete")
	s.b.wantError(command+"--config retention.bytes=10", exit.Failed, "retention.bytes=10 would delete")
	s.b.wantError(command+"--config remote.storage.enable=true", exit.Rejected, "--delete-config")
	s.b.wantError(command+"--config x.one=1 --config x.two=2", exit.Rejected, "with --delete-config x.one --delete-config x.two ")
	s.b.wantError(command+"--skip-groups --keep-offsets --to used", exit.Failed, "used-0 differs from the source at offset 0")
	s.a.wantError(command, exit.Usage, "its own source")
	s.b.wantError("topic copy t --from-bootstrap "+s.address, exit.Unreachable, `source: .*\(use --from-command-config\)`)
	s.b.wantError("topic copy t", exit.Usage, "name one source")
	s.b.wantError("topic copy --all --from-backup "+s.backup(s.data), exit.Usage, "not of one tenant")
	if got := state(); got != before {
		t.Errorf("got the topics\n%s\nwant\n%s", got, before)
	}
	s.b.want(command+"--skip-groups --delete-config retention.ms --allow-expired", "1 record\n")
}

func TestCopyContinuesAfterATenantsLimit(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t --partitions 2")
	large := strings.Repeat("x", 600_000)
	s.write(s.client(s.a, kgo.ProducerBatchCompression(kgo.NoCompression())), "t", large, large, large, large)
	s.a.must("group reset g --topic t --to 1 --yes")
	s.a.must("group reset h --topic t --to 2 --yes")
	const command = "topic copy t --from-command-config DIR/a.properties"

	s.must("tenant set b --max-partitions 1 --max-storage 1MiB --max-groups 1 --produce 2MiB")
	s.b.wantError(command, exit.Rejected, "max_partitions")
	s.must("tenant set b --max-partitions 2")
	s.b.wantError(command, exit.Rejected, "max_storage", "run the same command again")
	s.b.want("group list", "no groups")
	s.must("tenant set b --max-storage 100MiB")
	s.b.wantError(command, exit.Rejected, `4 records \(the target already had`, "moved group g", "group h was not moved.*t,0,2 t,1,0")
}

func TestCopyRejectsADamagedBackup(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create t")
	s.write(s.client(s.a), "t", "first", "second", "third")
	s.a.must("group reset g --topic t --to 1 --yes")
	intact := s.backup(s.data)
	flip := func(path string) error {
		content, _ := os.ReadFile(path)
		content[record.HeaderSize+5] ^= 1
		return os.WriteFile(path, content, 0o600)
	}
	shorten := func(path string) error { return os.Truncate(path, 70) }
	for _, file := range []string{"a.t-0" + firstSegment, "__kaasd_groups-0" + firstSegment, "__kaasd_metadata-0" + firstSegment, "checkpoint"} {
		for _, damage := range []func(string) error{flip, shorten, os.Remove} {
			dir := t.TempDir()
			s.ok(os.CopyFS(dir, os.DirFS(intact)))
			s.ok(damage(filepath.Join(dir, file)))
			s.b.wantError("topic copy a.t --from-backup "+dir, exit.Input, "damaged or incomplete|checkpoint")
		}
	}
	s.ok(shorten(intact + "/a.t-0" + firstSegment))
	s.b.wantError("topic copy a.t --from-backup "+intact, exit.Input, `only 70 of \d+ bytes`)
	s.b.wantError("topic copy a.t --from-backup "+t.TempDir(), exit.Input, "not a data directory")
	s.b.wantError("topic copy a.t --from-backup "+s.data, exit.Input, "in use|locked")
	s.b.want("topic list", "no topics")
}

func TestPipedCopySaysThatOffsetsChange(t *testing.T) {
	env := startBroker(t)
	mustRun(t, env, "topic", "create", "t", "--partitions", "1")
	input := `{"offset":0,"value":"a"}` + "\n" + `{"value":"b"}` + "\n" + `{"offset":40,"value":"c"}` + "\n"
	code, _, stderr := runWithInput(input, env, "topic", "produce", "t", "--format", "json")
	if want := "line 3 had offset 40 and now has 2"; code != exit.OK || !strings.Contains(stderr, want) {
		t.Errorf("got exit %d and %q, want %q", code, stderr, want)
	}
}

func (s copySite) commitInTransaction(c *client.Cluster, group string, offset int64) {
	ctx, name := s.t.Context(), c.OptValue(kgo.TransactionalID).(string)
	id, epoch, err := c.ProducerID(ctx)
	s.ok(err)
	topics, err := kadm.NewClient(c.Client).ListTopics(ctx, "t")
	s.ok(err)
	_, err = c.Request(ctx, &kmsg.AddOffsetsToTxnRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: group})
	s.ok(err)
	req := kmsg.TxnOffsetCommitRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: group, Generation: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "t", TopicID: topics["t"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}},
	}}
	resp, err := req.RequestWith(ctx, c)
	s.ok(err)
	s.ok(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}
