//go:build e2e

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const distantTopics = 100

// TestCommandsAtADistance reports the time of each command against its target, with both brokers 80 ms
// away. It fails only for a wrong result. It is no Benchmark, because only a test can enter a sandbox.
//
// Measured with 0.10.0 on 2 cores of a Xeon at 2 GHz, Linux 7.3, in one round:
//
//	command                  on kaasd  on Kafka
//	group describe           1.9 s     1.9 s
//	group export             1.2 s     1.2 s
//	group reset --from-file  3.0 s     3.5 s
//	group delete             2.3 s     2.4 s
//	topic create             2.7 s     12.7 s
//	topic delete             2.0 s     3.8 s
//
// Kafka was newly started.
func TestCommandsAtADistance(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	binary := harness.Binary(t)
	far := link.New(t, link.Options{RoundTrip: 80 * time.Millisecond})
	runKaasd := func(t *testing.T) string {
		b := harness.NewBroker(binary, t.TempDir())
		b.Address = link.FreeAddress()
		b.Run(t)
		return b.Address
	}
	for name, runSource := range map[string]func(*testing.T) string{"kaasd": runKaasd, "kafka": runKafkaOnLink} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // both mostly wait
			timeCommands(t, far, binary, runSource(t), runKaasd(t))
		})
	}
}

func runKafkaOnLink(t *testing.T) string {
	address := link.FreeAddress()
	harness.RunKafka(t, harness.QuickJVM, "listeners=${listeners},FAR://"+address,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT")
	return address
}

func timeCommands(t *testing.T, far *link.Link, binary, source, target string) {
	// The output must contain want.
	measure := func(command, arguments, want string, goal time.Duration) {
		cmd := harness.Command(binary, strings.Fields(command+" "+arguments)...)
		cmd.Env = append(cmd.Env, "KAASD_BOOTSTRAP_SERVER="+source)
		began := time.Now()
		out, err := far.Command(cmd).CombinedOutput()
		took := time.Since(began)
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%s: got %v, want success and %.100q in:\n%s", command, err, want, out)
		}
		verdict := fmt.Sprint("meets the target of ", goal)
		if goal == 0 {
			verdict = "no target"
		} else if took > goal {
			verdict = fmt.Sprint("MISSES the target of ", goal)
		}
		t.Logf("source %s  %-16s %5.1f s  %s", filepath.Base(t.Name()), command, took.Seconds(), verdict)
	}
	topics := forEachTopic(" t#")
	offsets := forEachTopic("g#,t#,0,1\ng#,t#,1,2\ng#,t#,2,3\n")
	file := filepath.Join(t.TempDir(), "offsets.csv")
	harness.Must(t, os.WriteFile(file, []byte(offsets), 0o600))
	both := " --from-bootstrap " + source + " --bootstrap-server " + target

	measure("topic create", "--partitions 3"+topics, forEachTopic("created topic t#\n"), 0)
	writeTenRecords(t, source, strings.Fields(topics))
	measure("group reset", "--yes --from-file "+file, forEachTopic("reset 3 offsets of group g#\n"), 0)
	for _, records := range []string{"10", "0"} {
		want := forEachTopic("copied topic t# to t#: 3 partitions, "+records+" new records\n") + forEachTopic("moved group g#\n")
		measure("topic copy", "--all --keep-offsets"+both, want, 30*time.Second)
	}
	measure("group describe", "", "group g99: classic, Empty, 0 members, lag 4", 6*time.Second)
	measure("group export", "", offsets, 6*time.Second)
	measure("cluster compare", both, "records read from both clusters: 2000\n", 0)
	measure("group delete", "--yes"+forEachTopic(" g#"), forEachTopic("deleted group g#\n"), 0)
	measure("topic delete", "--yes"+topics, forEachTopic("deleted topic t#\n"), 0)
}

// forEachTopic repeats text, with # as the number of each topic.
func forEachTopic(text string) string {
	var all strings.Builder
	for i := range distantTopics {
		all.WriteString(strings.ReplaceAll(text, "#", fmt.Sprintf("%02d", i)))
	}
	return all.String()
}

// writeTenRecords writes to all three partitions of each topic, because an empty one costs no round trip.
func writeTenRecords(t *testing.T, address string, topics []string) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(harness.Timeout)) // Kafka opens new logs after it has responded
	harness.Must(t, err)
	defer producer.Close()
	var records []*kgo.Record
	for _, topic := range topics {
		for i := range int32(10) {
			records = append(records, &kgo.Record{Topic: topic, Partition: i % 3, Value: fmt.Append(nil, topic, i)})
		}
	}
	harness.Must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
}
