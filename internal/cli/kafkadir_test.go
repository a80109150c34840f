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

func TestValidateChecksMetaPropertiesAsStartDoes(t *testing.T) {
	for _, tt := range []struct{ meta, variable, want string }{
		{"version=1\nnode.id=1", "KAFKA_CFG_NODE_ID=0", "belongs to node.id 1, not 0 (remove KAFKA_CFG_NODE_ID, or change it to 1)"},
		{"version=1\nnode.id=1", "KAFKA_KRAFT_CLUSTER_ID=other", "belongs to cluster.id stored, not other (remove KAFKA_KRAFT_CLUSTER_ID, or change it to stored)"},
		{"version=1\nnode.id=7", "CLUSTER_ID=stored", "belongs to node.id 7, not 1 (set node.id to 7)"},
		{"version=99\nnode.id=1", "CLUSTER_ID=stored", "(use the release that wrote it, or restore a backup)"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte(tt.meta+"\ncluster.id=stored\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"start", "--listeners", "PLAINTEXT://127.0.0.1:0", "--http-listen="}, {"config", "validate"}} {
			code, _, stderr := run([]string{"KAASD_DATA_DIR=" + dir, tt.variable}, args...)
			if code != 1 || !strings.Contains(stderr, tt.want) {
				t.Errorf("%s %v: got exit status %d, %q; want 1 and %q", tt.variable, args, code, stderr, tt.want)
			}
		}
	}
}

func TestBackupOfANewerFormatAsksForTheBrokersVersion(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("version=99\nnode.id=1\ncluster.id=stored\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const want = "(use the broker's version of kaasd)"
	for _, command := range []string{"backup", "mark-uploaded"} {
		code, _, stderr := run(nil, "storage", command, t.TempDir(), "--data-dir", dir)
		if code != 3 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit status %d, %q; want 3 and %q", command, code, stderr, want)
		}
	}
}
