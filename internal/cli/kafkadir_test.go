package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsRejectKafkaDataDir(t *testing.T) {
	const meta = "version=1\nnode.id=1\ndirectory.id=ICEiIyQlJicoKSorLC0uLw\ncluster.id=MDEyMzQ1Njc4OTo7PD0-Pw\n"
	dir := t.TempDir()
	file := filepath.Join(dir, "meta.properties")
	if err := os.WriteFile(file, []byte(meta), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"start", "--listeners", "PLAINTEXT://127.0.0.1:0", "--http-listen="},
		{"config", "validate"},
		{"storage", "verify", dir},
	} {
		code, _, stderr := run([]string{"KAFKA_LOG_DIRS=" + dir}, args...)
		if code != 3 || !strings.Contains(stderr, "belongs to Apache Kafka") {
			t.Errorf("%v: got exit status %d, %q; want 3 and an error that names Kafka", args, code, stderr)
		}
		entries, _ := os.ReadDir(dir)
		if content, _ := os.ReadFile(file); len(entries) != 1 || string(content) != meta {
			t.Errorf("%v changed the directory: entries %v, meta.properties %q", args, entries, content)
		}
	}
}
