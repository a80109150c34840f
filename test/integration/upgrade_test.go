package integration

import (
	"archive/zip"
	"bytes"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"
)

// fixtureProperties keep the state in the fixtures from expiring as they get older.
var fixtureProperties = map[string]string{
	"offsets.retention.minutes":                                   "52560000",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms": "2147483647",
	"transaction.remove.expired.transaction.cleanup.interval.ms":  "2147483647",
	"transactional.id.expiration.ms":                              "1", // already expired, but never checked
}

const fixtureTokenKey = "fixture-key"

func newAliceClient(t *testing.T, address string, o ...kgo.Opt) *kgo.Client {
	return newClient(t, address, append(o, kgo.SASL(scram.Auth{User: "alice", Pass: "alice-secret"}.AsSha512Mechanism()))...)
}

// fixtureOptions configure a broker that opens a fixture.
func fixtureOptions(c *broker.Config) {
	c.Quota.Model, c.Delegation.SecretKey = "kafka", fixtureTokenKey
	c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:ANONYMOUS"}}
	maps.Copy(c.Properties, fixtureProperties)
	c.Storage.ProducerExpiry = 100 * 365 * 24 * time.Hour
}

// fixtureSettings configure a release that writes a fixture.
func fixtureSettings() map[string]string {
	settings := map[string]string{
		"quota.model": "kafka", "authorizer.class.name": "acl", "super.users": "User:ANONYMOUS",
		"delegation.token.secret.key": fixtureTokenKey, "delegation.token.max.lifetime.ms": centuryMs, "delegation.token.expiry.time.ms": centuryMs,
		"log.cleaner.backoff.ms": "10", "group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
	}
	maps.Copy(settings, fixtureProperties)
	return settings
}

// fixture is an archive NAME.zip that a release wrote. NAME.txt is the state that the release
// itself reported for it.
type fixture struct {
	released.File
	archive  *zip.Reader
	restored bool // is opened from a backup, by a recovery or after a power failure
}

// forEachFixture runs a subtest for each archive that matches a pattern.
func forEachFixture(t *testing.T, pattern string, test func(*testing.T, fixture)) {
	for _, f := range released.Files(t, pattern) {
		t.Run(f.String(), func(t *testing.T) {
			archive, err := zip.OpenReader(f.Path)
			noErrors(t, err)
			defer archive.Close()
			test(t, fixture{f, &archive.Reader, strings.HasSuffix(f.Path, "-backup.zip")})
		})
	}
}

func (f fixture) extract(t *testing.T) string {
	dir := t.TempDir()
	noErrors(t, os.CopyFS(dir, f.archive))
	return dir
}

// files returns the content of each file by its name.
func (f fixture) files(t *testing.T) map[string][]byte {
	files := map[string][]byte{}
	for _, entry := range f.archive.File {
		if !entry.FileInfo().IsDir() {
			content, err := fs.ReadFile(f.archive, entry.Name)
			noErrors(t, err)
			files[entry.Name] = content
		}
	}
	return files
}

// state returns the content of NAME.txt.
func (f fixture) state(t *testing.T) string {
	text, err := os.ReadFile(strings.TrimSuffix(f.Path, ".zip") + ".txt")
	noErrors(t, err)
	return string(text)
}

func (f fixture) hasFormat2() bool { return !strings.HasPrefix(filepath.Base(f.Path), "data-format1") }

// expectState compares a broker with what the release reported. kgo connects to all brokers
// of a cluster, but the raw clients for format 2 need the broker to be alone.
func (f fixture) expectState(t *testing.T, when string, b *brokertest.Broker) {
	t.Helper()
	want, owners, _ := strings.Cut(f.state(t), ownersHeading)
	got := describeStoredState(t, b.Plain)
	if f.hasFormat2() {
		got += describeFormat2(t, b.Plain, b.SASL)
	}
	if f.restored {
		want, got = abortOpenTransaction.Replace(withoutSessions(want)), withoutSessions(got)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("state %s (-want +got):\n%s", when, diff)
	}
	if owners != "" { // a cluster counts them in the background
		eventually(t, "the owners are\n"+owners, func() bool {
			got := describeOwners(t, b.HTTP)
			return got == owners || f.restored && withoutSessions(got) == withoutSessions(owners)
		})
	}
}

// abortOpenTransaction turns a state into the one that a restore or a recovery must yield.
var abortOpenTransaction = strings.NewReplacer(
	"start=0 end=9\n", "start=0 end=10\n", "committed2;...", "committed2;", "UNSTABLE_OFFSET_COMMIT", "NONE")

// withoutSessions removes what a restore or a recovery ends: group members, the producers of
// transactional IDs, and the counts that depend on them.
func withoutSessions(state string) string { return sessions.ReplaceAllString(state, "") }

var sessions = regexp.MustCompile(`(?m)^.* member=.*\n|\w* producer=\S+ topics=\d+|^.*resource="(groups|transactional_ids)".*\n`)

// expectUsable continues the work of the release's clients.
func (f fixture) expectUsable(t *testing.T, b *brokertest.Broker) {
	// This needs the stored SCRAM keys, the stored ACL and a writable log.
	end := endOffset(dial(t, b.Plain), "orders")
	alice := newAliceClient(t, b.SASL, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	r, err := alice.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("after the upgrade")}).First()
	if err != nil || r.Offset != end {
		t.Errorf("produce as alice: got offset %d, error %v, want offset %d", r.Offset, err, end)
	}
	if f.hasFormat2() && !f.restored {
		useFormat2(t, b.Plain, b.SASL)
	}
}

// TestReleasedDataDirectories opens the data directories and backups of each release.
func TestReleasedDataDirectories(t *testing.T) {
	soak.NeverRaced(t)
	if r, ok := released.Recording(); ok {
		recordDataDirectories(newProgram(t, r))
	}
	t.Parallel()
	forEachFixture(t, "data-*.zip", func(t *testing.T, f fixture) {
		// The boot ID of the test's machine must not decide whether a kill was a power failure.
		t.Run("same boot", func(t *testing.T) { f.expectOpens(t, f.bootID(t)) })
		t.Run("after a reboot", func(t *testing.T) {
			// A broker that has synced before each acknowledgement has lost nothing, so its transactions continue.
			allSynced := bytes.Contains(f.files(t)["meta.properties"], []byte("all.synced=true"))
			f.restored = f.restored || strings.HasSuffix(f.Path, "-killed.zip") && !allSynced
			f.expectOpens(t, "another boot")
		})
	})
}

// bootID returns the boot ID of the machine that wrote a data directory. 0.1.0 stores none.
func (f fixture) bootID(t *testing.T) string {
	_, rest, _ := strings.Cut(string(f.files(t)["meta.properties"]), "boot.id=")
	id, _, _ := strings.Cut(rest, "\n")
	return id
}

// expectOpens starts a broker twice on a copy of a data directory, and verifies it in between.
func (f fixture) expectOpens(t *testing.T, bootID string) {
	dir := f.extract(t)
	start := func() *brokertest.Broker {
		return brokertest.Start(t, fixtureOptions, withDataDir(dir), func(c *broker.Config) { c.Storage.BootID = bootID })
	}
	b := start()
	f.expectState(t, "after the first start", b)
	f.expectBackupTimes(t, b)
	b.Stop()
	newProgram(t, released.Current).mustRun("", "storage", "verify", dir)
	b = start()
	f.expectState(t, "after the second start", b)
	f.expectUsable(t, b)
}

// expectBackupTimes checks that a broker reports each backup that the directory has a record of.
func (f fixture) expectBackupTimes(t *testing.T, b *brokertest.Broker) {
	for name, content := range f.files(t) {
		kind, ok := strings.CutPrefix(name, ".backup.")
		if !ok {
			continue
		}
		want, err := time.Parse(time.RFC3339, strings.TrimSpace(string(content)))
		noErrors(t, err)
		series := fmt.Sprintf("kaasd_backup_last_success_timestamp_seconds{kind=%q}", kind)
		expectEqual(t, series, int64(harness.Metrics(t, b.HTTP)[series]), want.Unix())
	}
}

func recordDataDirectories(p *program) {
	for _, format := range []int{1, 2} {
		recordDataDirectory(p, format, "stopped")
		recordDataDirectory(p, format, "killed")
	}
	recordDataDirectory(p, 2, "backup")
}

func recordDataDirectory(p *program, format int, end string) {
	t, n := p.t, p.start(fixtureSettings())
	defer n.Kill()
	populateBroker(t, n.plain)
	if format == 2 {
		populateFormat2(t, n.plain, n.sasl)
	}
	state := describeNode(p, n, format)
	dir := n.dataDir
	switch end {
	case "stopped":
		noErrors(t, n.Stop())
	case "killed":
		n.Kill()
	case "backup":
		dir = filepath.Join(t.TempDir(), "backup")
		p.mustRun("", "storage", "backup", dir, "--data-dir", n.dataDir)
		// An archive of a linked backup differs only in having more records of backups.
		p.mustRun("", "storage", "mark-uploaded", dir, "--data-dir", n.dataDir)
		dir = filepath.Join(t.TempDir(), "linked")
		p.mustRun("", "storage", "backup", dir, "--link", "--data-dir", n.dataDir)
	}
	noErrors(t, os.RemoveAll(filepath.Join(dir, ".control"))) // an archive cannot hold a socket
	writeFixture(p, fmt.Sprintf("data-format%d-%s", format, end), os.DirFS(dir), state)
}

func writeFixture(p *program, name string, files fs.FS, state string) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	noErrors(p.t, w.AddFS(files), w.Close())
	p.Write(p.t, name+".zip", archive.Bytes())
	p.Write(p.t, name+".txt", []byte(state))
}

// describeNode returns the state that expectState compares.
func describeNode(p *program, n *node, format int) string {
	state := describeStoredState(p.t, n.plain)
	if format == 2 {
		state += describeFormat2(p.t, n.plain, n.sasl)
	}
	return state + ownersHeading + describeOwners(p.t, n.http)
}

const ownersHeading = "owners:\n"

// describeOwners returns the numbers of partitions, groups and transactional IDs of each user.
func describeOwners(t *testing.T, address string) string {
	var lines []string
	for series, value := range harness.Metrics(t, address) {
		if ownedResource.MatchString(series) && value > 0 {
			lines = append(lines, fmt.Sprintln(series, value))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

var ownedResource = regexp.MustCompile(`^kaasd_tenant_usage\{.*resource="(partitions|groups|transactional_ids)"`)

// describeStoredState returns all durable state that clients can see, as sorted lines.
func describeStoredState(t *testing.T, address string) string {
	t.Helper()
	ctx := t.Context()
	client := newClient(t, address, kgo.ConsumeTopics("orders"))
	defer client.Close()
	admin := kadm.NewClient(client)
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format+"\n", args...)) }

	cluster, err := admin.Metadata(ctx)
	noErrors(t, err)
	add("cluster %s", cluster.Cluster)
	starts, startErr := admin.ListStartOffsets(ctx)
	ends, endErr := admin.ListEndOffsets(ctx)
	noErrors(t, startErr, endErr, starts.Error(), ends.Error())
	var unread int64
	ends.Each(func(end kadm.ListedOffset) {
		start := starts[end.Topic][end.Partition]
		add("partition %s-%d id=%s start=%d end=%d", end.Topic, end.Partition, cluster.Topics[end.Topic].ID, start.Offset, end.Offset)
		if end.Topic == "orders" {
			unread += end.Offset - start.Offset
		}
	})
	for unread > 0 {
		fetches := client.PollFetches(ctx)
		noErrors(t, fetches.Err())
		for _, r := range fetches.Records() {
			add("record %s-%d@%d time=%d codec=%d key=%s value=%.16s crc=%08x headers=%s",
				r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Attrs.CompressionType(), r.Key, r.Value, crc32.ChecksumIEEE(r.Value), r.Headers)
			unread--
		}
	}

	offsets, err := admin.FetchOffsets(ctx, "billing")
	noErrors(t, err, offsets.Error())
	offsets.Each(func(o kadm.OffsetResponse) { add("offset billing %s-%d=%d %q", o.Topic, o.Partition, o.At, o.Metadata) })
	configs, err := admin.DescribeTopicConfigs(ctx, "orders")
	noErrors(t, err)
	for _, c := range configs[0].Configs {
		if strings.HasPrefix(c.Source.String(), "DYNAMIC") {
			add("config %s=%s %s", c.Key, c.MaybeValue(), c.Source)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "") + describeAccess(t, admin)
}

// describeAccess returns the quotas, SCRAM credentials and ACLs, as sorted lines.
func describeAccess(t *testing.T, admin *kadm.Client) string {
	t.Helper()
	ctx := t.Context()
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format+"\n", args...)) }
	quotas, err := admin.DescribeClientQuotas(ctx, false, nil)
	noErrors(t, err)
	for _, q := range quotas {
		for _, value := range q.Values {
			add("quota %s %s", q.Entity, value)
		}
	}
	users, err := admin.DescribeUserSCRAMs(ctx)
	noErrors(t, err)
	users.Each(func(u kadm.DescribedUserSCRAM) { add("scram %s %v", u.User, u.CredInfos) })
	acls, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations())
	noErrors(t, err)
	for _, acl := range acls[0].Described {
		add("acl %v", acl)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// populateBroker creates one of each kind of state that data format 1 can hold.
func populateBroker(t *testing.T, address string) {
	ctx := t.Context()
	admin := kadm.NewClient(newClient(t, address))
	ok := func(_ any, err error) { t.Helper(); noErrors(t, err) }

	ok(admin.CreateTopics(ctx, 2, 1, map[string]*string{"retention.ms": new("-1")}, "orders", "empty", "deleted"))
	ok(admin.DeleteTopic(ctx, "deleted"))
	ok(admin.CreatePartitions(ctx, 1, "empty"))
	ok(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("1500000")}}, "orders"))
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		var records []*kgo.Record
		for i := range int32(4) {
			records = append(records, &kgo.Record{
				Topic: "orders", Partition: i % 2, Key: fmt.Append(nil, i), Value: bytes.Repeat(fmt.Append(nil, "value", i), 100),
				Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("shop")}},
			})
		}
		producer := newClient(t, address, kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		noErrors(t, producer.ProduceSync(ctx, records...).FirstErr())
	}
	ok(admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "orders", Partition: 1, At: 3}}.Offsets()))
	ok(admin.CommitOffsets(ctx, "billing", kadm.OffsetsList{{Topic: "orders", At: 7, LeaderEpoch: -1, Metadata: "checkpoint"}}.Offsets()))
	ok(admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("2000000")}}))
	ok(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{
		{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}}},
		{Entity: kadm.ClientQuotaEntity{{Type: "client-id"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 2 << 20}}},
		{Entity: kadm.ClientQuotaEntity{{Type: "ip", Name: new("192.0.2.1")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "connection_creation_rate", Value: 5}}},
	}))
	ok(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "alice-secret"}}))
	ok(admin.CreateACLs(ctx, kadm.NewACLs().Topics("ord").ResourcePatternType(kadm.ACLPatternPrefixed).
		Allow("User:alice").Deny("User:bob").DenyHosts("192.0.2.0/24").Operations(kadm.OpWrite)))

	// A release that skipped the records of these removals would restore revoked access.
	ok(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "revoked", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "revoked-secret"}}))
	ok(admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: "revoked", Mechanism: kadm.ScramSha256}}, nil))
	revoked := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).
		Allow("User:revoked").AllowHosts("*").Operations(kadm.OpRead)
	ok(admin.CreateACLs(ctx, revoked))
	ok(admin.DeleteACLs(ctx, revoked))
}
