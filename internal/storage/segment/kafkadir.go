package segment

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// ErrKafkaDir reports a data directory that was written by Apache Kafka.
var ErrKafkaDir = errors.New("belongs to Apache Kafka")

// RejectKafkaDir returns an error that wraps ErrKafkaDir if dir is a data
// directory of Apache Kafka. RejectKafkaDir only reads, and accepts a
// directory that does not exist.
func RejectKafkaDir(fsys vfs.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list data directory %s: %w", dir, err)
	}
	meta, err := vfs.SalvageFile(fsys, path.Join(dir, propertiesFile), maxSmallFileBytes)
	if err != nil && !isNotExist(err) {
		return fmt.Errorf("read %s: %w", propertiesFile, err)
	}
	if found := kafkaEvidence(names, meta); found != "" {
		return fmt.Errorf("data directory %s %w (found %s) and was left unchanged; kaasd needs a directory of its own", dir, ErrKafkaDir, found)
	}
	return nil
}

// kafkaEvidence describes something that only Kafka writes, given a directory's
// entries and its meta.properties. It returns "" if there is nothing.
func kafkaEvidence(names []string, meta []byte) string {
	keys := map[string]bool{}
	for line := range strings.Lines(string(meta)) {
		key, _, _ := strings.Cut(line, "=")
		keys[strings.TrimSpace(key)] = true
	}
	for _, key := range []string{"directory.id", "broker.id"} {
		if keys[key] {
			return key + " in " + propertiesFile
		}
	}
	// Earlier releases took over directories that Kafka had formatted but not
	// filled. Kafka's leftover files must not lock kaasd out of its own data.
	claimed := keys["leader.epoch"]
	if claimed && slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, kafka.InternalPrefix) }) {
		return ""
	}
	for _, name := range names {
		if name == "__cluster_metadata-0" || name == ".kafka_cleanshutdown" || strings.HasSuffix(name, "-offset-checkpoint") ||
			name == "bootstrap.checkpoint" && !claimed {
			return name
		}
	}
	return ""
}
