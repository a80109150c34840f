//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const movePartitions = 2

// movingTeam writes transactions to orders, to the table users and to logs, which has reached its retention.
type movingTeam struct {
	t        *testing.T
	source   string
	target   *harness.Broker
	producer *kgo.Client
	serial   int
	orders   []string       // the committed ones, as recordLine
	users    map[string]int // the latest serial number of each key
}

// recordLine is a record as the programs of scripts/clients print it.
func recordLine(r *kgo.Record) string {
	return fmt.Sprintf("record %d %d %d", r.Partition, r.Offset, serialOf(r.Value))
}

func serialOf(value []byte) (serial int) {
	_, _ = fmt.Sscanf(string(value), "value-%d ", &serial) // 0 is no record's number
	return serial
}

func (m *movingTeam) connect(address string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.DisableClientMetrics())...)
	harness.Must(m.t, err)
	m.t.Cleanup(client.Close)
	return client
}

func (m *movingTeam) run(address, line string) string {
	return harness.Run(m.t, harness.CommandLine(m.target.Binary, address, line))
}

func (m *movingTeam) produce(client *kgo.Client, count int, committed bool, topics ...string) error {
	var records []*kgo.Record
	for range count {
		m.serial++
		for _, topic := range topics {
			records = append(records, &kgo.Record{
				Topic: topic, Partition: int32(m.serial % movePartitions),
				Key: fmt.Append(nil, m.serial%50), Value: fmt.Appendf(nil, "value-%06d %0100d", m.serial, 0),
			})
		}
	}
	err := client.ProduceSync(m.t.Context(), records...).FirstErr()
	for _, r := range records {
		if committed && r.Topic == "orders" {
			m.orders = append(m.orders, recordLine(r))
		}
		if committed && r.Topic == "users" {
			m.users[string(r.Key)] = serialOf(r.Value)
		}
	}
	return err
}

func (m *movingTeam) transact(count int, commit bool, topics ...string) error {
	if err := m.producer.BeginTransaction(); err != nil {
		return err
	}
	if err := m.produce(m.producer, count, commit, topics...); err != nil {
		return err
	}
	return m.producer.EndTransaction(m.t.Context(), kgo.TransactionEndTry(commit))
}

// work commits and aborts until stop is called.
func (m *movingTeam) work() (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var worker errgroup.Group
	worker.Go(func() (err error) {
		for i := 0; err == nil && ctx.Err() == nil; i++ {
			err = m.transact(20, i%3 != 2, "orders", "users", "logs")
			time.Sleep(100 * time.Millisecond)
		}
		return err
	})
	return func() {
		cancel()
		harness.Must(m.t, worker.Wait())
	}
}

// copyCommand returns the first command of the migration guide. Clients without a login are the team.
func (m *movingTeam) copyCommand() string {
	guide, err := os.ReadFile(filepath.Join(harness.Root(), "docs", "migration.md"))
	harness.Must(m.t, err)
	line := regexp.MustCompile("```sh\n *kaasd (.*)").FindSubmatch(guide)[1]
	return strings.NewReplacer("old-kafka:9092", m.source, "--command-config shop.properties", "").Replace(string(line))
}

// poll returns the next records of a consumer.
func (m *movingTeam) poll(client *kgo.Client, count int) (records []*kgo.Record) {
	defer client.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), harness.Timeout)
	defer cancel()
	for len(records) < count {
		fetches := client.PollRecords(ctx, count-len(records))
		harness.Must(m.t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// sink reads orders from the offsets in a file, and stores the next ones there.
func (m *movingTeam) sink(address, file string, count int) (lines []string) {
	var offsets [movePartitions]int64
	text, err := os.ReadFile(file)
	harness.Must(m.t, err)
	harness.Must(m.t, json.Unmarshal(text, &offsets))
	at := map[int32]kgo.Offset{}
	for i, offset := range offsets {
		at[int32(i)] = kgo.NewOffset().At(offset)
	}
	client := m.connect(address, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": at}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	for _, r := range m.poll(client, count) {
		lines = append(lines, recordLine(r))
		offsets[r.Partition] = r.Offset + 1
	}
	text, err = json.Marshal(offsets)
	harness.Must(m.t, err)
	harness.Must(m.t, os.WriteFile(file, text, 0o600))
	return lines
}

func (m *movingTeam) wantOrders(reader string, got []string) {
	m.t.Helper()
	if diff := cmp.Diff(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(m.orders))); diff != "" {
		m.t.Errorf("%s (-got +want):\n%s", reader, diff)
	}
}

// matrixCommands returns the command of each client of the test matrix.
func matrixCommands(t *testing.T) map[string]string {
	table, err := os.ReadFile(filepath.Join(harness.Root(), "scripts", "clients", "clients.tsv"))
	harness.Must(t, err)
	commands := map[string]string{}
	for line := range strings.Lines(string(table)) {
		name, command, _ := strings.Cut(strings.TrimSpace(line), "\t")
		commands[name] = command
	}
	return commands
}

func (m *movingTeam) consumeWith(command, group string, records int) *exec.Cmd {
	cmd := harness.Command("bash", "-c", "exec env "+command+` "$@"`, group, "consume", "--bootstrap-server", m.target.Address,
		"--topic", "orders", "--group", group, "--records", fmt.Sprint(records), "--timeout", "120")
	cmd.Env = append(cmd.Env, "root="+harness.Root(), "cache="+harness.Cache(), "java="+strings.Join(harness.QuickJVM, " "))
	return cmd
}

var recordLines = regexp.MustCompile(`record \d+ \d+ \d+`)

// start creates the topics, and returns while the team works and the source's retention and compaction have run.
func (m *movingTeam) start() (stop func()) {
	m.producer = m.connect(m.source, kgo.TransactionalID("checkout"))
	for topic, configs := range map[string]map[string]*string{
		"orders": nil,
		"bulk":   nil,
		"users":  {"cleanup.policy": new("compact"), "segment.ms": new("200"), "min.cleanable.dirty.ratio": new("0")},
		"logs":   {"retention.ms": new("3600000"), "segment.ms": new("1000")},
	} {
		harness.CreateTopic(m.t, []string{m.source}, topic, movePartitions, configs)
	}
	plain := m.connect(m.source)
	for _, age := range []time.Duration{3 * time.Hour, 0, 2 * time.Hour} {
		r := &kgo.Record{Topic: "logs", Timestamp: time.Now().Add(-age)}
		harness.Must(m.t, plain.ProduceSync(m.t.Context(), r).FirstErr())
	}
	m.run(m.source, "perf produce --topic bulk --bytes 32MiB")
	harness.Must(m.t, m.transact(20, true, "orders", "users"))
	aborted := 20
	if soak.On {
		aborted = 70_000 // a gap that is wider than the window of a share group
	}
	harness.Must(m.t, m.transact(aborted, false, "orders"))
	m.run(m.source, "topic trim orders --to 3 --yes")
	m.orders = m.orders[3*movePartitions:]
	stop = m.work()
	harness.Eventually(m.t, func() error {
		for _, topic := range []string{"logs", "users"} {
			first, err := harness.CommandLine(m.target.Binary, m.source, "topic consume -o json --max-records 1 "+topic).Output()
			if err != nil || strings.Contains(string(first), `"offset":0,`) {
				return fmt.Errorf("%s begins with %s (error: %v)", topic, first, err)
			}
		}
		return nil
	})
	return stop
}

// offsets describes the start and end of each partition.
func (m *movingTeam) offsets(address string) (all map[string]int64, open bool) {
	admin := kadm.NewClient(m.connect(address))
	all = map[string]int64{}
	for name, list := range map[string]func(context.Context, ...string) (kadm.ListedOffsets, error){
		"start": admin.ListStartOffsets, "stable": admin.ListCommittedOffsets, "end": admin.ListEndOffsets,
	} {
		listed, err := list(m.t.Context(), "orders", "users", "logs", "bulk")
		harness.Must(m.t, err)
		listed.Each(func(o kadm.ListedOffset) { all[fmt.Sprint(name, " ", o.Topic, o.Partition)] = o.Offset })
	}
	for key, offset := range all {
		open = open || offset != all[strings.Replace(key, "stable", "end", 1)]
	}
	return all, open
}

// move follows the guide. It returns what the sink has read on the source.
func (m *movingTeam) move(sinkFile string) (sunk []string) {
	t := m.t
	stop := m.start()
	m.run(m.source, "group reset workers --share --topic orders --to earliest --yes")
	began := time.Now()
	output := m.run(m.target.Address, m.copyCommand())
	t.Logf("the first copy took %v:\n%s", time.Since(began), output)
	stop()
	harness.Must(t, m.transact(20, true, "orders", "users", "logs"))
	harness.Must(t, m.transact(20, false, "orders", "users", "logs"))
	sunk = m.sink(m.source, sinkFile, len(m.orders)-15)
	m.run(m.source, "group reset billing --topic orders --to 15 --yes") // in a gap
	harness.Eventually(t, func() error {
		if all, open := m.offsets(m.source); open {
			return fmt.Errorf("markers are missing: %v", all)
		}
		return nil
	})

	began = time.Now()
	output = m.run(m.target.Address, m.copyCommand())
	t.Logf("the last copy took %v:\n%s", time.Since(began), output)
	if !strings.Contains(output, "bulk: 2 partitions, 0 new records") || strings.Contains(output, "empty batch") {
		t.Errorf("the last copy has repeated records or left an empty batch")
	}
	want, _ := m.offsets(m.source)
	if got, _ := m.offsets(m.target.Address); !maps.Equal(got, want) {
		t.Errorf("got the offsets %v, want %v", got, want)
	}
	for _, line := range []string{"group export billing", "group export workers", "topic consume logs -o json"} {
		if diff := cmp.Diff(m.run(m.target.Address, line), m.run(m.source, line)); diff != "" {
			t.Errorf("%s (-got +want):\n%s", line, diff)
		}
	}
	users := map[string]int{}
	for line := range strings.Lines(m.run(m.target.Address, "topic consume users --key-separator =")) {
		if key, value, ok := strings.Cut(line, "="); ok {
			users[key] = serialOf([]byte(value))
		}
	}
	if diff := cmp.Diff(users, m.users); diff != "" {
		t.Errorf("users (-got +want):\n%s", diff)
	}
	return sunk
}

// readWithMatrix has each client read to the gap at the end, and continue from there after new records.
func (m *movingTeam) readWithMatrix(commands map[string]string) {
	const later = 10
	read := map[string]string{}
	for name, command := range commands {
		read[name] = harness.Run(m.t, m.consumeWith(command, name, len(m.orders)))
	}
	waiting, err := harness.Start(m.consumeWith(commands["kafka-go"], "waiting", len(m.orders)+later))
	harness.Must(m.t, err)
	defer waiting.Kill()
	harness.Must(m.t, waiting.WaitUntil(func() bool { return strings.Count(waiting.Output(), "record ") >= len(m.orders) }))
	harness.Must(m.t, m.produce(m.connect(m.target.Address), later, true, "orders"))
	harness.Must(m.t, waiting.Wait())
	m.wantOrders("a waiting kafka-go", recordLines.FindAllString(waiting.Output(), -1))
	for name, command := range commands {
		m.wantOrders(name, recordLines.FindAllString(read[name]+harness.Run(m.t, m.consumeWith(command, name, later)), -1))
	}
}

// Outside the soak, the source is a kaasd, which saves a JVM.
func TestTeamMovesInAndKeepsItsOffsets(t *testing.T) {
	t.Parallel()
	for name, brokers := range map[string]int{"node": 0, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			if brokers > 0 {
				soak.Only(t)
			}
			m := &movingTeam{t: t, users: map[string]int{}}
			m.target = harness.RunWithUsers(t, brokers, []string{harness.Operator}, "--group-initial-rebalance-delay-ms=0")
			m.target.StoreNamespace(t, "shop", "users=ANONYMOUS")
			commands := matrixCommands(t)
			if soak.On {
				m.source = harness.RunKafka(t, harness.QuickJVM, "log.cleaner.backoff.ms=100", "log.retention.check.interval.ms=100",
					"log.initial.task.delay.ms=0", "log.cleaner.dedupe.buffer.size=2097152", "offsets.topic.num.partitions=1",
					"transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1").Address
			} else {
				m.source = harness.RunSingleNode(t, "--log-cleaner-backoff-ms=100", "--log-retention-check-interval-ms=100").Address
				commands = map[string]string{"kafka-go": commands["kafka-go"]}
			}
			file := filepath.Join(t.TempDir(), "offsets")
			harness.Must(t, os.WriteFile(file, []byte("[3, 3]"), 0o600))
			sunk := m.move(file)
			m.readWithMatrix(commands)
			m.wantOrders("the sink", append(sunk, m.sink(m.target.Address, file, len(m.orders)-len(sunk))...))

			var jobs []string
			for _, r := range m.poll(m.connect(m.target.Address, kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders")), len(m.orders)) {
				jobs = append(jobs, recordLine(r))
			}
			m.wantOrders("the share group", jobs)
			if soak.On {
				m.readQueueInJava()
				m.wantKafkaRefused()
			}
		})
	}
}

func (m *movingTeam) readQueueInJava() {
	m.run(m.target.Address, "group reset java-workers --share --topic orders --to earliest --yes")
	output := harness.Run(m.t, harness.Tool("consumer.ConsoleShareConsumer", "--bootstrap-server", m.target.Address,
		"--topic", "orders", "--group", "java-workers", "--max-messages", fmt.Sprint(len(m.orders)), "--timeout-ms", "60000",
		"--formatter-property", "print.partition=true", "--formatter-property", "print.offset=true"))
	output = regexp.MustCompile(`Partition:(\d+)\tOffset:(\d+)\tvalue-0*`).ReplaceAllString(output, "record $1 $2 ")
	m.wantOrders("the Java share group", recordLines.FindAllString(output, -1))
}

func (m *movingTeam) wantKafkaRefused() {
	line := "topic copy orders --to back --keep-offsets --from-bootstrap " + m.target.Address
	output, err := harness.CommandLine(m.target.Binary, m.source, line).CombinedOutput()
	if err == nil || !strings.Contains(string(output), "cannot keep offsets") || strings.Contains(m.run(m.source, "topic list"), "back") {
		m.t.Errorf("a copy to Kafka: got %q and error %v, want a refusal before any change", output, err)
	}
}
