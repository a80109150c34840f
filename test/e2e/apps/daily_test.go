//go:build e2e

package apps

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// shell runs the commands of a user who has a directory and a configuration of their own.
type shell struct {
	t      *testing.T
	binary string
	home   string
}

// run runs a line in which kaasd stands for the binary, and returns its stdout and stderr.
func (s shell) run(line string) (stdout, stderr string) {
	s.t.Helper()
	cmd := harness.Command("bash", "-o", "pipefail", "-c", `binary=$1; kaasd() { "$binary" "$@"; }; `+line, "bash", s.binary)
	cmd.Dir = s.home
	cmd.Env = append(cmd.Env, "HOME="+s.home, "XDG_CONFIG_HOME="+s.home)
	var notes strings.Builder
	cmd.Stderr = &notes
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v: %s%s", line, err, out, &notes)
	}
	return string(out), notes.String()
}

// byKey returns the values of each key in the output of topic consume -o json. A key must be in one partition.
func (s shell) byKey(line string) map[string][]string {
	s.t.Helper()
	values, partitions := map[string][]string{}, map[string]int32{}
	out, _ := s.run(line)
	for text := range strings.Lines(out) {
		var r struct {
			Key, Value string
			Partition  int32
		}
		must(s.t, json.Unmarshal([]byte(text), &r))
		if earlier, found := partitions[r.Key]; found && earlier != r.Partition {
			s.t.Errorf("%s: the key %s is in the partitions %d and %d", line, r.Key, earlier, r.Partition)
		}
		values[r.Key] = append(values[r.Key], r.Value)
		partitions[r.Key] = r.Partition
	}
	return values
}

// testDailyUse follows the examples of --help. The address is typed once.
func testDailyUse(t *testing.T, binary, address string) {
	c, s := newCluster(t, address), shell{t, binary, t.TempDir()}
	c.binary = binary
	s.run("kaasd profile save work --use --bootstrap-server " + address)
	s.run("kaasd topic create visits --partitions 3 --config retention.ms=1d && kaasd topic create wider --partitions 6")
	c.want("topic describe visits", `^topic visits: 3 partitions, 0 B.* retention.bytes -1 \(unlimited\) default retention.ms 86400000 \(1d\) topic`)
	c.want("topic describe wider", `^topic wider: 6 partitions`)

	const keys = 12
	application := c.connect(kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil))) // hashes as Java does
	write := func(topic string, age time.Duration) {
		var batch []*kgo.Record
		for _, key := range numbered("key", 1, keys) {
			batch = append(batch, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(age.String()), Timestamp: time.Now().Add(-age)})
		}
		must(t, application.ProduceSync(t.Context(), batch...).FirstErr())
	}
	wantValues := func(line string, values ...string) {
		t.Helper()
		want := map[string][]string{}
		for _, key := range numbered("key", 1, keys) {
			want[key] = values
		}
		if diff := cmp.Diff(want, s.byKey(line)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", line, diff)
		}
	}
	write("visits", 2*time.Hour)
	write("visits", 30*time.Minute)

	s.run("kaasd topic consume visits -o json | kaasd topic produce wider --format json --by-key")
	write("wider", 0)
	wantValues("kaasd topic consume wider -o json", "2h0m0s", "30m0s", "0s")

	const read = "kaasd topic consume visits --group reports -o json"
	wantValues(read, "2h0m0s", "30m0s")
	write("visits", 0)
	s.run("kaasd group export reports > reports.csv")
	_, notes := s.run("kaasd group reset reports --to 1h --yes")
	for _, want := range []string{"profile work", fmt.Sprintf("read up to %d records again", keys)} {
		if !strings.Contains(notes, want) {
			t.Errorf("got the notes %q, want %q", notes, want)
		}
	}
	wantValues(read, "30m0s", "0s")
	s.run("kaasd group reset reports --from-file reports.csv --yes")
	wantValues(read, "0s")
}
