//go:build e2e

package apps

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

func (c *cluster) wantFailure(stdin, command, pattern string) {
	c.t.Helper()
	if _, err := c.run(stdin, command); err == nil || !regexp.MustCompile(pattern).MatchString(err.Error()) {
		c.t.Errorf("on %s: got %v, want %s", c.address, err, pattern)
	}
}

// wantRecordFacts checks what topic produce, topic consume and perf take from the broker's responses.
func (c *cluster) wantRecordFacts() {
	c.mustRun("", "topic create table --partitions 1 --config cleanup.policy=compact --config max.message.bytes=5000")
	c.want("topic describe table", ` 0 0 0 .*max.message.bytes`)
	const keyed = `{"key":"k","value":"v"}` + "\n"
	c.wantFailure(keyed+fmt.Sprintf(`{"key":"k","value":"%06000d"}`, 0)+"\n"+keyed, "topic produce table --format json",
		`stored lines: 1; .*\n.*line 2 is too large: .* is 5000 `)
	c.want("topic consume table --follow --from -1 --max-records 1", `^v$`)
	c.want("perf consume --topic table", `^consumed 1 record `)
	c.wantFailure(keyed+keyed+`{"value":"v"}`, "topic produce table --format json", `line 3: INVALID_RECORD: .*ompacted topic .* key`)
	c.wantFailure("", "perf produce --topic table --bytes 1 --record-size 6000", `MESSAGE_TOO_LARGE: .*lower --batch-size`)
}

func TestProduceCopiesOutputOfKcat(t *testing.T) {
	t.Parallel()
	_, c := runSingleNode(t)
	for _, topic := range []string{"source", "copy"} {
		c.createTopic(topic, 1, nil)
	}
	headers := []kgo.RecordHeader{{Key: "h"}, {Key: "h", Value: []byte{}}, {Key: "", Value: []byte("a\x00<b")}}
	c.produce(
		&kgo.Record{Topic: "source", Key: []byte("k\x00"), Value: []byte("\"\\\n\x00\x7f\u00a0\U0001f469"), Headers: headers},
		&kgo.Record{Topic: "source", Key: []byte{}},
		&kgo.Record{Topic: "source", Value: []byte{}},
	)
	dump := func() string {
		out, err := exec.Command("kcat", "-b", c.address, "-CeqJ", "-t", "source").Output()
		must(t, err)
		return string(out)
	}
	c.mustRun(dump(), "topic produce copy --format json")
	source, err := c.run("", "topic consume source -o json")
	must(t, err)
	got, err := c.run("", "topic consume copy -o json")
	must(t, err)
	if want := strings.ReplaceAll(source, `"source"`, `"copy"`); got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	c.produce(&kgo.Record{Topic: "source", Value: []byte{0xff}})
	c.wantFailure(dump(), "topic produce copy --format json", `line 4: this is the output of kcat -J with binary data`)
}

func TestFollowContinuesAfterRestore(t *testing.T) {
	t.Parallel()
	b, c := runSingleNode(t, "--group-initial-rebalance-delay-ms=0")
	c.createTopic("t", 1, nil)
	c.mustRun("kept", "topic produce t")
	backup := filepath.Join(t.TempDir(), "backup")
	harness.Run(t, harness.Command(c.binary, "storage", "backup", backup, "--data-dir", b.DataDir))
	c.mustRun("lost\nlost too", "topic produce t")
	follow := []string{"topic", "consume", "t", "--follow", "--bootstrap-server", c.address}
	alone := start(t, harness.Command(c.binary, follow...))
	member := start(t, harness.Command(c.binary, append(follow, "--group", "g")...))
	must(t, alone.WaitForOutput("lost too"))
	c.want("group describe g", ` t 0 3 3 0 `)

	// A member that finds no broker for its heartbeat ends with an error.
	member.Pause()
	b.Kill()
	b.DataDir = backup
	must(t, b.Start())
	member.Resume()
	c.mustRun("new", "topic produce t")
	must(t, alone.WaitForOutput("new\n"))
	want := "kept\nlost\nlost too\nwarning: the log of t-0 was truncated, as by a restore from a backup, " +
		"and records before offset 3 were lost; continuing at offset 1\nnew\n"
	if got := alone.Output(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	must(t, member.WaitForOutput("new\n"))
	c.want("group describe g", ` t 0 2 2 0 `)
	if got := member.Output(); !strings.Contains(got, "\nwarning: ") {
		t.Errorf("got %q, want a warning", got)
	}
}
