//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// newCopySite returns a broker on which clients without a login are the team shop. In its
// scripts, $OPERATOR has the operator's flags.
func newCopySite(t *testing.T) *backupSite {
	b := harness.RunWithUsers(t, 0, []string{harness.Operator}, "--quota-model=kafka", "--group-initial-rebalance-delay-ms=0")
	b.StoreNamespace(t, "shop", "users=ANONYMOUS")
	s := backupSiteOf(t, b)
	s.env = append(s.env, "KAASD_BOOTSTRAP_SERVER="+b.Address, "OPERATOR="+strings.Join(b.OperatorFlags(t), " "))
	return s
}

// readInJava checks that the group billing gets the records from first to last next.
func readInJava(t *testing.T, address string, first, last int) {
	t.Helper()
	var want []string
	for i := first; i <= last; i++ {
		want = append(want, fmt.Sprint("order-", i))
	}
	output := harness.Run(t, harness.Tool("consumer.ConsoleConsumer", "--bootstrap-server", address, "--topic", "orders",
		"--group", "billing", "--from-beginning", "--timeout-ms", "60000", "--max-messages", fmt.Sprint(len(want))))
	if got := regexp.MustCompile(`order-\d+`).FindAllString(output, -1); !slices.Equal(got, want) {
		t.Fatalf("got %v, want the orders %d to %d", got, first, last)
	}
}

// trimmedOrders leaves the records 400 to 999.
const trimmedOrders = `
kaasd topic create orders --partitions 1
seq -f order-%g 0 999 | kaasd topic produce orders
kaasd topic trim orders --to 400 --yes
`

func TestDeletedTopicComesBackFromRestic(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := newCopySite(t)
	s.shell(trimmedOrders + "kaasd topic create other $OPERATOR; echo before | kaasd topic produce other $OPERATOR; restic init")
	readInJava(t, s.Address, 400, 499)
	s.shell(s.hourlyScript())
	s.shell("kaasd topic delete orders --yes; echo after | kaasd topic produce other $OPERATOR")

	restore := strings.Replace(s.block("kaasd topic copy"), "--command-config admin.properties", "$OPERATOR", 1)
	t.Log(s.shell(restore))
	readInJava(t, s.Address, 500, 999)
	if got := s.shell("kaasd topic consume other $OPERATOR"); got != "before\nafter\n" {
		t.Errorf("got %q in another topic, want both records", got)
	}
}

func TestTopicCopyFromAndToKafka(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	kafka := harness.RunKafka(t, nil, "log.retention.hours=720")
	s := newCopySite(t)
	onKafka := "export KAASD_BOOTSTRAP_SERVER=" + kafka.Address + "\n"
	s.shell(onKafka + trimmedOrders + "kaasd perf produce --topic bulk --bytes 8MiB --batch-size 300KiB")
	producer, err := kgo.NewClient(kgo.SeedBrokers(kafka.Address), kgo.TransactionalID("t"), kgo.DefaultProduceTopic("orders"))
	harness.Must(t, err)
	defer producer.Close()
	for _, value := range []string{"order-0", "order-1000"} {
		harness.Must(t, producer.BeginTransaction())
		harness.Must(t, producer.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		harness.Must(t, producer.EndTransaction(t.Context(), value == "order-1000"))
	}
	readInJava(t, kafka.Address, 400, 499)

	t.Log(s.shell("kaasd topic copy --all --from-bootstrap " + kafka.Address))
	s.shell("kaasd cluster compare --skip acls,quotas --from-bootstrap " + kafka.Address)
	readInJava(t, s.Address, 500, 799)

	t.Log(s.shell(onKafka + "kaasd topic delete orders --yes\nwhile kaasd topic list | grep orders; do :; done\n" +
		"kaasd topic copy orders --from-bootstrap " + s.Address))
	readInJava(t, kafka.Address, 800, 1000)
}

func TestKilledTopicCopyContinues(t *testing.T) {
	t.Parallel()
	source, target := harness.RunSingleNode(t), harness.RunSingleNode(t)
	run := func(b *harness.Broker, command string) string {
		return harness.Run(t, harness.Command(b.Binary, append(strings.Fields(command), "--bootstrap-server", b.Address)...))
	}
	const records = 16 << 10
	run(source, "topic create t --partitions 6 --config max.message.bytes=20000")
	run(source, "perf produce --topic t --bytes 16MiB --record-size 1KiB --batch-size 16KiB")
	run(source, "topic trim t --to 10 --yes")
	run(source, "group reset g --topic t --to 100 --yes")
	backup := filepath.Join(t.TempDir(), "backup")
	harness.Run(t, harness.Command(source.Binary, "storage", "backup", backup, "--data-dir", source.DataDir))
	client, err := kgo.NewClient(kgo.SeedBrokers(target.Address), kgo.MetadataMinAge(10*time.Millisecond))
	harness.Must(t, err)
	defer client.Close()
	copied := func() (n int64) {
		ends, _ := kadm.NewClient(client).ListEndOffsets(t.Context(), "t")
		ends.Each(func(o kadm.ListedOffset) { n += max(o.Offset, 0) })
		return n
	}

	for seed := range soak.Runs(3, 200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		command := "topic copy t " + []string{"--from-backup " + backup, "--from-bootstrap " + source.Address}[seed%2]
		if seed%3 == 2 {
			command += " --keep-offsets"
		}
		for range 5 {
			killAt := copied() + rng.Int64N(records/3)
			p, err := harness.Start(harness.Command(target.Binary, strings.Fields(command+" --bootstrap-server "+target.Address)...))
			harness.Must(t, err)
			for !p.Exited() && copied() < killAt {
				time.Sleep(time.Millisecond)
			}
			p.Kill()
		}
		t.Log(run(target, command))
		got := run(target, "cluster compare --from-bootstrap "+source.Address)
		if strings.Contains(got, "note:") {
			t.Fatalf("seed %d: got a repeated record or another position:\n%s", seed, got)
		}
		run(target, "topic delete t --yes")
	}
}
