//go:build e2e

package apps

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// runConsolidationSteps runs the script in docs/migration.md, in the directory of the operator's
// client file. It returns that directory.
func runConsolidationSteps(operator *cluster, sources map[string]*cluster) string {
	t, dir := operator.t, filepath.Dir(operator.login)
	guide, err := os.ReadFile(filepath.Join(harness.Root(), "docs", "migration.md"))
	must(t, err)
	block := regexp.MustCompile("(?s)```sh\n(umask .*?)```").FindSubmatch(guide)
	if block == nil {
		t.Fatal("docs/migration.md has no script that begins with umask")
	}
	// The script must replace both addresses.
	unused := &cluster{address: harness.FreeAddress()}
	must(t, os.WriteFile(filepath.Join(dir, "mm2.properties"), []byte(guideProperties(t, unused, unused)), 0o600))
	script := `kaasd() { "$BINARY" "$@"; }` + "\n" + strings.ReplaceAll(string(block[1]), "$team-kafka:9092", "${!team}")
	cmd := harness.Command("bash", "-euc", script)
	cmd.Dir = dir
	cmd.Env = append(cmd.Env, "BINARY="+operator.binary)
	for name, source := range sources {
		cmd.Env = append(cmd.Env, name+"="+source.address)
	}
	harness.Run(t, cmd)
	return dir
}

// Two clusters with the same topic and group move into two namespaces at once. One is Apache
// Kafka, and the other a kaasd, which saves a JVM.
func TestMigrationIntoNamespaces(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	b, operator := runSharedWithTLS(t)
	_, bank := runSingleNode(t, "--group-initial-rebalance-delay-ms=0")
	shop := newCluster(t, harness.RunKafka(t, harness.QuickJVM, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1").Address)
	sources := map[string]*cluster{"shop": shop, "bank": bank}
	dir := runConsolidationSteps(operator, sources)

	configs := map[string]*string{"retention.ms": new("86400000")}
	mirrors := map[string]*harness.Process{}
	for name, source := range sources {
		source.binary = b.Binary
		source.createTopic("orders", 3, configs)
		source.transact("orders", aborted, name+"1") // makes the clusters' offsets differ
		source.produce(records("orders", "key", numbered(name, 2, 100)...)...)
		source.mustRun("", "topic consume orders --group billing")
		properties, err := os.ReadFile(filepath.Join(dir, "mm2-"+name+".properties"))
		must(t, err)
		mirrors[name] = startConnect(t, "mirror.MirrorMaker", string(properties))
	}
	for name, source := range sources {
		member := logIn(t, b.Binary, operator.address, filepath.Join(dir, name+".properties"))
		member.wantNext(member.connect(kgo.ConsumeTopics("orders")), numbered(name, 1, 100)...)
		harness.Eventually(t, func() error {
			_, err := member.run("", "cluster compare --skip acls,quotas --from-bootstrap "+source.address)
			return err
		})
		mirrors[name].Kill()

		member.wantTopic("orders", 3, configs)
		member.produce(records("orders", "key", name+" on kaasd")...)
		member.wantNext(member.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")), name+" on kaasd")
	}
	operator.wantOutput("topic list", true, `(?s)bank\.orders +3 +1 +bank +\S+ \w*B\n.*shop\.orders +3 +1 +shop +\S+ \w*B\n`)
}
