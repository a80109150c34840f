package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"kaasd/internal/cli/exit"
)

// wantRun runs a command, checks its exit code and that all of stderr matches, and returns stdout.
func wantRun(t *testing.T, env []string, stdin, command string, wantCode int, wantStderr string) string {
	t.Helper()
	code, stdout, stderr := runWithInput(stdin, env, strings.Fields(command)...)
	if code != wantCode || !regexp.MustCompile(`\A`+wantStderr+`\n?\z`).MatchString(stderr) {
		t.Errorf("%s: got exit %d, %q; want exit %d, %q", command, code, stderr, wantCode, wantStderr)
	}
	return stdout
}

func TestCopyByKeyPlacesRecordsAsProducersDo(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	mustRun(t, env, "topic", "create", "three", "same", "--partitions", "3")
	mustRun(t, env, "topic", "create", "kept", "moved", "direct", "--partitions", "6")
	mustRun(t, env, "topic", "create", "one", "--partitions", "1")
	var input strings.Builder
	for i := range 12 {
		fmt.Fprintf(&input, "key%d=%d\n", i, i)
	}
	wantRun(t, env, input.String(), "topic produce three --key-separator =", exit.OK, "")
	wantRun(t, env, input.String(), "topic produce direct --key-separator =", exit.OK, "")
	dump := mustRun(t, env, "topic", "consume", "three", "-o", "json")

	wantRun(t, env, dump, "topic produce same --format json", exit.OK, "")
	wantRun(t, env, dump, "topic produce kept --format json", exit.OK, `warning: line \d+ goes to partition .*use --by-key .*`)
	wantRun(t, env, dump, "topic produce one --format json", exit.Input, `stored lines: .*\n.* has no partition 1 .*use --by-key .*`)
	wantRun(t, env, dump, "topic produce moved --format json --by-key", exit.OK, `note: line \d+ had offset .*`)
	for partition := range 6 {
		consume := fmt.Sprintf("topic consume --partition %d ", partition)
		got := wantRun(t, env, "", consume+"moved", exit.OK, "")
		if want := wantRun(t, env, "", consume+"direct", exit.OK, ""); got != want {
			t.Errorf("partition %d: got %q, want %q", partition, got, want)
		}
	}
	wantRun(t, env, dump, "topic produce kept --format json --partition 0", exit.OK, `warning: .*leave out --partition .*\nnote: line 1 had offset 0 .*`)
	const letter = `{"offset":99,"value":"job","headers":[{"key":"__dlq.errors.topic","value":"one"}]}`
	wantRun(t, env, letter, "topic produce one --format json --by-key", exit.OK, "")
	wantRun(t, env, strings.Replace(letter, "__dlq", "own", 1), "topic produce one --format json", exit.OK, `note: line 1 had offset 99 .*`)
	wantRun(t, env, dump, "topic produce kept --by-key --partition 0", exit.Usage, `.*mutually exclusive`)
}

func TestProduceSaysWhatBecomesOfTimestamps(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	now := time.Now()
	for i, tt := range []struct {
		config    string
		timestamp int64
		want      string
	}{
		{"retention.ms=3600000", now.UnixMilli(), ""},
		{"retention.ms=3600000", -1, ""},
		{"retention.ms=-1", now.Unix(), `warning: line 1: .* looks like seconds.*`},
		{"retention.ms=-1", 5000, ""},
		{"cleanup.policy=compact", 5000, ""},
		{"message.timestamp.type=LogAppendTime", 5000, `note: topic .* replaces the timestamps .*`},
	} {
		topic := fmt.Sprint("t", i)
		mustRun(t, env, "topic", "create", topic, "--config", tt.config)
		line := fmt.Sprintf(`{"key":"k","value":"v","timestamp":%d}`+"\n", tt.timestamp)
		wantRun(t, env, line+line, "topic produce --format json "+topic, exit.OK, tt.want)
	}
}

func TestProduceRefusesRecordsPastTheRetention(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	mustRun(t, env, "topic", "create", "t", "--partitions", "1", "--config", "retention.ms=3600000")
	for timestamp, remedy := range map[int64]string{
		time.Now().Add(-2 * time.Hour).UnixMilli(): "raise retention.ms", time.Now().Unix(): "looks like seconds",
	} {
		input := fmt.Sprintf(`{"value":"before"}`+"\n"+`{"value":"old","timestamp":%d}`+"\n"+`{"value":"after"}`+"\n", timestamp)
		wantRun(t, env, input, "topic produce --format json t", exit.Input,
			`stored lines: 1; continue with line 2\nkaasd: stdin: line 2: the record dates from .* keeps records for 1h, .*`+remedy+`.*`)
	}
	if got := mustRun(t, env, "topic", "consume", "t"); got != "before\nbefore\n" {
		t.Errorf("got %q, want only the lines before the old ones", got)
	}
}

func TestProduceSendsNothingAfterLargeLine(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	mustRun(t, env, "topic", "create", "t", "--partitions", "1", "--config", "max.message.bytes=5000")
	before := strings.Repeat("before\n", 498) + strings.Repeat("x", 4890) + "\n" // fits narrowly
	for _, size := range []int{4990, 6000} {
		input := before + strings.Repeat("x", size) + "\n" + strings.Repeat("after\n", 500)
		got := wantRun(t, env, input, "topic produce t -o json", exit.Rejected,
			`stored lines: 1-499; continue with line 500\nkaasd: the record of line 500 is too large: .* max.message.bytes of topic t is 5000 .*`)
		if want := `{"records":499,"stored_lines":[[1,499]],"topic":"t"}` + "\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := mustRun(t, env, "topic", "consume", "t"); got != before+before {
		t.Errorf("got %d lines, want 998", strings.Count(got, "\n"))
	}
}

func TestProduceNamesTheInvalidRecordOfItsBatch(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	mustRun(t, env, "topic", "create", "t", "--partitions", "1", "--config", "cleanup.policy=compact")
	input := strings.Repeat(`{"key":"k","value":"v"}`+"\n", 6) + `{"value":"v"}`
	wantRun(t, env, input, "topic produce t --format json", exit.Rejected,
		`(stored lines: .*\n)?kaasd: .* rejected the record of line 7: INVALID_RECORD: .*key.*`)
}

func TestProduceNotesChangesToLines(t *testing.T) {
	t.Parallel()
	env := startBroker(t)
	for i, tt := range []struct{ input, want, note string }{
		{"\ufeffa\r\n\r\nb", "a\n\nb\n", ""},
		{"a\nb\rc\rd\n", "a\nb\nc\nd\n", `note: line 2 ends at a carriage return .*`},
		{"a\n\ufeffb\n", "a\nb\n", `note: line 2 starts with a byte order mark.*`},
		{"\xff\xfea\x00\n\x00b\x00", "a\nb\n", `note: line 1 is UTF-16.*`},
	} {
		topic := fmt.Sprint("t", i)
		mustRun(t, env, "topic", "create", topic, "--partitions", "1")
		wantRun(t, env, tt.input, "topic produce "+topic, exit.OK, tt.note)
		if got := mustRun(t, env, "topic", "consume", topic); got != tt.want {
			t.Errorf("%q: got %q, want %q", tt.input, got, tt.want)
		}
	}
}
