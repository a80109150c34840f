//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// copyShell runs scripts against one broker. $FROM has the flags of a copy from the source.
type copyShell struct {
	t       *testing.T
	address string
	env     []string
}

func newCopyShell(t *testing.T, address string, source *harness.Broker) copyShell {
	bin := t.TempDir()
	harness.Must(t, os.Symlink(source.Binary, filepath.Join(bin, "kaasd")))
	return copyShell{t, address, []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "KAASD_BOOTSTRAP_SERVER=" + address,
		"FROM=--keep-offsets --from-bootstrap " + source.Address,
	}}
}

// want checks a script's exit code and output, and returns the output.
func (s copyShell) want(code int, script string, patterns ...string) string {
	s.t.Helper()
	cmd := harness.Command("sh", "-ec", script)
	cmd.Env = append(cmd.Env, s.env...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("%s: got error %v, want exit code %d:\n%s", script, err, code, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(output) {
			s.t.Errorf("%s: got\n%s\nwant %q", script, output, pattern)
		}
	}
	return string(output)
}

// wantNumbers checks that a topic has exactly the values from first to last.
func (s copyShell) wantNumbers(topic string, first, last int) {
	s.t.Helper()
	s.want(0, fmt.Sprintf(`[ "$(kaasd topic consume %s)" = "$(seq %d %d)" ]`, topic, first, last))
}

// forEachCopyTarget copies from a single node to another, and in the soak also to three brokers.
func forEachCopyTarget(t *testing.T, test func(t *testing.T, node *harness.Broker, source, target copyShell)) {
	t.Parallel()
	for name, brokers := range map[string]int{"node": 0, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			if brokers > 0 {
				soak.Only(t)
			}
			node := harness.RunSingleNode(t, "--log-retention-check-interval-ms=100")
			target := harness.RunWithUsers(t, brokers, nil)
			test(t, node, newCopyShell(t, node.Address, node), newCopyShell(t, target.Address, node))
		})
	}
}

var printedTrim = regexp.MustCompile(`kaasd topic trim [^)\n]*`)

func TestLaterCopyDestroysNothing(t *testing.T) {
	forEachCopyTarget(t, func(t *testing.T, node *harness.Broker, source, target copyShell) {
		checkHistory(source, target)
		checkRestore(node, source, target)
		checkOverrunTopic(source, target)
	})
}

func checkHistory(source, target copyShell) {
	source.want(0, `for topic in t plain; do
		kaasd topic create $topic --partitions 1; seq 0 399 | kaasd topic produce $topic
	done
	kaasd group reset behind --topic t --to 100 --yes`)
	const history = "kaasd topic copy t $FROM --config retention.ms=-1"
	target.want(0, history+"; kaasd topic copy plain $FROM", "400 new records")
	source.want(0, "for topic in t plain; do kaasd topic trim $topic --to 200 --yes; seq 400 409 | kaasd topic produce $topic; done")

	const note = `t-0 keeps the offsets 0 to 199.*will read them: behind .*kaasd topic trim t --partition 0 --to 200`
	target.want(0, history+" --dry-run", note)
	target.want(0, history, note, "10 new records")
	target.want(1, "kaasd topic copy --all $FROM", "shorten the retention of topic t,.*copy only t with --config retention.ms=-1")
	target.want(0, "kaasd topic describe t; kaasd group export behind", `retention\.ms +-1`, "t,0,100")
	target.wantNumbers("t", 0, 409)
	target.want(0, "kaasd topic copy plain $FROM", "10 new records")
	target.wantNumbers("plain", 0, 409)

	source.want(0, "kaasd topic trim t --to latest --yes")
	output := target.want(0, history, "t-0 keeps the offsets 0 to 409")
	target.want(0, printedTrim.FindString(output)+" --yes")
	target.wantNumbers("t", 1, 0)
}

func checkRestore(node *harness.Broker, source, target copyShell) {
	backup := filepath.Join(source.t.TempDir(), "backup")
	source.want(0, `kaasd topic create orders --partitions 1; seq 0 999 | kaasd topic produce orders
		kaasd group reset billing --topic orders --to 700 --yes
		kaasd storage backup `+backup+" --data-dir "+node.DataDir)
	target.want(0, "kaasd topic copy orders $FROM")
	restore := "kaasd topic copy orders --keep-offsets --abort-open --from-backup " + backup
	for _, broker := range []copyShell{source, target} {
		broker.want(0, "kaasd group reset billing --to latest --yes; kaasd topic trim orders --to 600 --yes")
		broker.want(1, restore, "orders-0 begins at offset 600.*--to")
		broker.want(0, "kaasd group export billing", "orders,0,1000")
	}
	target.want(0, restore+" --allow-expired --skip-groups", "has deleted the offsets 0 to 599", " 0 new records")

	target.want(0, restore+" --to rescued", "1000 new records")
	source.want(0, "seq 1000 1009 | kaasd topic produce orders")
	target.want(0, "kaasd topic copy orders --to rescued $FROM", "10 new records", "rescued-0 keeps the offsets 0 to 599")
	target.wantNumbers("rescued", 0, 1009)
}

// checkOverrunTopic lets retention.bytes delete all copied records of two partitions.
func checkOverrunTopic(source, target copyShell) {
	source.want(0, `kaasd topic create logs --partitions 3 --config retention.bytes=1000 --config segment.bytes=1048576
		for p in 0 1 2; do echo first | kaasd topic produce logs --partition $p; done`)
	target.want(0, "kaasd topic copy logs $FROM", "3 new records")
	source.want(0, `for p in 0 2; do
		seq -f %01000g 1500 | kaasd topic produce logs --partition $p --compression none
		while kaasd topic consume logs --partition $p --max-records 1 | grep first; do sleep 0.05; done
	done`)
	output := target.want(1, "kaasd topic copy logs $FROM")
	got := printedTrim.FindAllString(output, -1)
	if want := "kaasd topic trim logs --partition 0,2 --to latest"; !slices.Equal(got, []string{want}) {
		target.t.Fatalf("got\n%s\nwant only the command %q", output, want)
	}
	target.want(0, got[0]+" --yes; kaasd topic copy logs $FROM; kaasd topic consume logs --partition 1", "first")
}

func TestQueueWorkerPassesTheGapsOfACopy(t *testing.T) {
	soak.Only(t)
	forEachCopyTarget(t, func(t *testing.T, _ *harness.Broker, source, target copyShell) {
		source.want(0, "kaasd topic create jobs --partitions 1")
		producer, err := kgo.NewClient(kgo.SeedBrokers(source.address), kgo.TransactionalID("t"), kgo.DefaultProduceTopic("jobs"))
		harness.Must(t, err)
		defer producer.Close()
		var want []string
		for i, count := range []int{20, 100, 20, 2000, 20, 70_000, 20} {
			commit := i%2 == 0
			var records []*kgo.Record
			for n := range count {
				value := fmt.Sprintf("job-%d-%d", i, n)
				records = append(records, kgo.StringRecord(value))
				if commit {
					want = append(want, value)
				}
			}
			harness.Must(t, producer.BeginTransaction())
			harness.Must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
			harness.Must(t, producer.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
		}
		// Without a share group on the source, the copy joins the batches, and its gaps are between records.
		target.want(0, "kaasd topic copy jobs --to joined $FROM")
		source.want(0, "kaasd group reset workers --share --topic jobs --to earliest --yes")
		target.want(0, "kaasd topic copy jobs $FROM")
		for _, topic := range []string{"jobs", "joined"} {
			for _, mode := range []string{"record_limit", "batch_optimized"} {
				group := topic + "-" + mode
				target.want(0, "kaasd group reset "+group+" --share --to earliest --yes --topic "+topic)
				output := harness.Run(t, harness.Java(harness.KafkaClassPath(), "testdata/copy/QueueWorker.java",
					target.address, topic, group, mode, fmt.Sprint(len(want))))
				if got := regexp.MustCompile(`job-\d+-\d+`).FindAllString(output, -1); !slices.Equal(got, want) {
					t.Errorf("%s: got %v, want %v", group, got, want)
				}
			}
		}
	})
}

func TestCopyToAKafkaWithAPolicyChangesNothing(t *testing.T) {
	soak.Only(t)
	node := harness.RunSingleNode(t)
	cache := t.TempDir()
	harness.Run(t, harness.Command("sh", "-ec", `jars=$0/$(basename "$1"); mkdir "$jars"; ln -s "$1"/*.jar "$jars"
		javac -proc:none -cp "$jars/*" -d "$0/classes" testdata/copy/BatchSizePolicy.java
		jar -cf "$jars/policy.jar" -C "$0/classes" .`, cache, filepath.Dir(harness.KafkaClassPath())))
	t.Setenv("KAASD_CACHE", cache)
	kafka := harness.RunKafka(t, harness.QuickJVM, "create.topic.policy.class.name=BatchSizePolicy")

	newCopyShell(t, node.Address, node).want(0, "kaasd topic create t; echo a | kaasd topic produce t")
	target := newCopyShell(t, kafka.Address, node)
	for _, flags := range []string{"", " --dry-run", " --config max.message.bytes=2000000"} {
		output := target.want(5, "kaasd topic copy t --from-bootstrap "+node.Address+flags, "POLICY_VIOLATION.*104857600.*MirrorMaker")
		if strings.Contains(output, "unfinished") {
			t.Errorf("got %s\nwant a refusal before any change", output)
		}
	}
	target.want(0, "kaasd topic list", "no topics")
}
