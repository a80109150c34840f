//go:build e2e

package apps

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// TestCommandsAgreeWithKafkasTools runs both on each broker, with deleted records, an open
// transaction, an empty partition, compacted gaps, and overlapping quotas and ACLs.
func TestCommandsAgreeWithKafkasTools(t *testing.T) {
	soak.Only(t)
	harness.SkipInNamespace(t, "it makes ANONYMOUS a super user")
	b, _ := runKaasd(t, "--authorizer-class-name=acl", "--super-users=User:ANONYMOUS", "--quota-model=kafka")
	kafka := harness.RunKafka(t, harness.QuickJVM, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"log.cleaner.backoff.ms=200", "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	for name, address := range map[string]string{"kaasd": b.Address, "Kafka": kafka.Address} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, address)
			c.binary = b.Binary
			c.createAwkwardState()
			c.compareLag()
			if address == b.Address {
				c.wantLagMetrics(b)
			}
			c.compareTopic()
			c.compareOffsetFiles()
			c.compareQuotasAndACLs()
		})
	}
}

// oddGroup needs quotes in a CSV file.
const oddGroup = `#a,"b"`

func (c *cluster) createAwkwardState() {
	c.createTopic("odd", 3, nil)
	c.createTopic("table", 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("60000"), "min.cleanable.dirty.ratio": new("0")})
	for i, minutes := range []time.Duration{240, 180, 120, 30, 10} {
		at := time.Now().Add(-minutes * time.Minute)
		c.produce(&kgo.Record{Topic: "odd", Timestamp: at}, &kgo.Record{Topic: "odd", Partition: 1, Timestamp: at},
			&kgo.Record{Topic: "table", Key: []byte{"abbbc"[i]}, Value: fmt.Append(nil, i), Timestamp: at})
	}
	open := c.connect(kgo.TransactionalID("open"), kgo.TransactionTimeout(15*time.Minute))
	must(c.t, open.BeginTransaction())
	must(c.t, open.ProduceSync(c.t.Context(), &kgo.Record{Topic: "odd", Partition: 1}).FirstErr())
	c.mustRun("odd,0,1\nodd,1,1\nodd,2,0\ntable,0,1\n", "group reset g --from-file - --yes")
	c.mustRun("", "group reset "+oddGroup+" --topic table --to 2 --yes")
	c.mustRun("", "topic trim odd --partition 0 --to 3 --yes")
	c.want("topic consume table", `^0 3 4$`)
}

// tool runs a class of org.apache.kafka.tools and returns its stdout.
func (c *cluster) tool(class, args string) string {
	c.t.Helper()
	out, err := harness.Tool(class, append(strings.Fields(args), "--bootstrap-server", c.address)...).Output()
	if err != nil {
		c.t.Fatalf("%s %s: %v: %s", class, args, err, out)
	}
	return string(out)
}

func (c *cluster) groupsTool(args string) string {
	return c.tool("consumer.group.ConsumerGroupCommand", args)
}

func (c *cluster) output(command string) string {
	c.t.Helper()
	out, err := c.run("", command)
	must(c.t, err)
	return out
}

// wantRows compares the submatches of a pattern in text, which are joined by spaces, in any order.
func (c *cluster) wantRows(text, pattern string, want ...string) {
	c.t.Helper()
	var got []string
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		got = append(got, strings.Join(match[1:], " "))
	}
	slices.Sort(got)
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), got); diff != "" {
		c.t.Errorf("%s (-want +got):\n%s\nin:\n%s", pattern, diff, text)
	}
}

func (c *cluster) compareLag() {
	const row = `(odd|table) +(\d+) +(\d+) +(\d+) +(\d+) `
	same := []string{"odd 1 1 6 5", "odd 2 0 0 0", "table 0 1 5 4"}
	// Only Kafka's tool counts the two deleted records.
	c.wantRows(c.groupsTool("--describe --group g"), row, append(same, "odd 0 1 5 4")...)
	c.wantRows(c.output("group describe g"), row, append(same, "odd 0 1 5 2")...)
}

func (c *cluster) wantLagMetrics(b *harness.Broker) {
	c.want("group describe g", "lag 11 ")
	harness.Eventually(c.t, func() error {
		metrics := b.Metrics(c.t)
		if odd, table := metrics[`kaasd_group_lag{group="g",topic="odd"}`], metrics[`kaasd_group_lag{group="g",topic="table"}`]; odd != 7 || table != 4 {
			return fmt.Errorf("got the lags %v and %v, want 7 and 4", odd, table)
		}
		return nil
	})
}

func (c *cluster) compareTopic() {
	var topic struct {
		Partitions []struct {
			Start  int64 `json:"start_offset"`
			Stable int64 `json:"last_stable_offset"`
			End    int64 `json:"end_offset"`
			Size   int64 `json:"size_bytes"`
		}
	}
	must(c.t, json.Unmarshal([]byte(c.output("topic describe odd -o json")), &topic))
	var starts, ends, sizes []string
	for i, p := range topic.Partitions {
		starts = append(starts, fmt.Sprint(i, p.Start))
		ends = append(ends, fmt.Sprint(i, p.End))
		sizes = append(sizes, fmt.Sprint(i, p.Size))
	}
	c.wantRows(c.tool("GetOffsetShell", "--topic odd --time earliest"), `^odd:(\d+):(\d+)$`, starts...)
	c.wantRows(c.tool("GetOffsetShell", "--topic odd --time latest"), `^odd:(\d+):(\d+)$`, ends...)
	c.wantRows(c.tool("LogDirsCommand", "--describe --topic-list odd"), `"partition":"odd-(\d+)","size":(\d+)`, sizes...)
	if stable := topic.Partitions[1].Stable; stable != 5 {
		c.t.Errorf("got the last stable offset %d, want 5", stable)
	}
}

func (c *cluster) compareOffsetFiles() {
	const planned, exported = `^(odd|table) +(\d+) +\S+ +(\d+)$`, `^(odd|table),(\d+),(\d+)$`
	saved := c.output("group export")
	for _, reset := range []struct {
		ours, theirs string
		want         []string
	}{
		{"200m", "--by-duration PT200M", []string{"odd 0 3", "odd 1 1", "odd 2 0", "table 0 3"}},
		{"latest", "--to-latest", []string{"odd 0 5", "odd 1 6", "odd 2 0", "table 0 5"}},
		{"+1", "--shift-by 1", []string{"odd 0 3", "odd 1 2", "odd 2 0", "table 0 2"}},
	} {
		file := c.groupsTool("--reset-offsets --group g --all-topics --dry-run --export " + reset.theirs)
		c.wantRows(file, exported, reset.want...)
		c.wantRows(c.output("group reset g --dry-run --to "+reset.ours), planned, reset.want...)
		c.wantRows(c.output("group reset g --dry-run --from-file "+tempFile(c.t, file)), planned, reset.want...)
	}

	// Each tool restores the other's file. Both raise the offset of odd-0 to the start.
	restored := strings.Replace(saved, "g,odd,0,1", "g,odd,0,3", 1)
	theirs := tempFile(c.t, c.groupsTool("--reset-offsets --all-groups --all-topics --to-current --dry-run --export"))
	onlyG := tempFile(c.t, c.output("group export g"))
	for name, restore := range map[string]func(){
		"their file": func() { c.mustRun("", "group reset --yes --from-file "+theirs) },
		"our file":   func() { c.groupsTool("--reset-offsets --all-groups --execute --from-file " + tempFile(c.t, saved)) },
		"our file for one group": func() {
			c.groupsTool("--reset-offsets --group g --execute --from-file " + onlyG)
			c.mustRun("", "group reset "+oddGroup+" --to 2 --yes")
		},
	} {
		c.mustRun("", "group reset g --to latest --yes")
		c.mustRun("", "group reset "+oddGroup+" --to latest --yes")
		restore()
		if got := c.output("group export"); got != restored {
			c.t.Errorf("%s: got the offsets %q, want %q", name, got, restored)
		}
	}
}

func (c *cluster) compareQuotasAndACLs() {
	for _, entity := range []string{"--user ann", "--user ann --client-id etl", "--user ann --client-default", "--user-default", "--client-id etl"} {
		c.mustRun("", "quota set produce=100MiB "+entity)
	}
	c.mustRun("", "acl add --user ann --operation read --topic odd --topic table --topic *")
	c.mustRun("", "acl add --user * --operation write --deny --topic od --topic ta --prefix")
	c.want("acl list", `User:\* .* User:ann`)
	c.want("quota describe --client-id etl", `client-id etl 100 ?MiB/s`)

	theirs := c.tool("ConfigCommand", "--describe --entity-type users") + c.tool("ConfigCommand", "--describe --entity-type clients") +
		c.tool("ConfigCommand", "--describe --entity-type users --entity-type clients")
	c.want("quota import --replace --dry-run -o json "+tempFile(c.t, theirs), `"changes":\[\]`)

	matching := []string{"odd", "*", "od"}
	c.wantRows(c.tool("AclCommand", "--list --topic odd --resource-pattern-type match"), `^Current ACLs for resource .*name=([^,]+),`, matching...)
	c.wantRows(c.output("acl list --topic odd"), ` topic +(\S+) `, matching...)
}
