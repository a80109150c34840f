package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const firstSegment = "-0/00000000000000000000.log"

// describeTree returns the mode, modification time and checksum of each file below dir.
func describeTree(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	harness.Must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		files[path] = fmt.Sprintf("%v %v %x", info.Mode(), info.ModTime(), sha256.Sum256(data))
		return err
	}))
	return files
}

// sharesFirstSegment reports whether a topic begins with the same file in two brokers' directories.
func sharesFirstSegment(a, b, topic string) bool {
	first, errFirst := os.Stat(a + "/data/" + topic + firstSegment)
	second, errSecond := os.Stat(b + "/data/" + topic + firstSegment)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// linkedPair returns a killed broker's directory and its linked backup. Each topic has the
// offsets 0 and 1 in a shared segment, and 2 in its active one.
func linkedPair(t *testing.T, topics []string) (original, backup string) {
	original, backup = t.TempDir(), t.TempDir()
	p, address := runBroker(t, original)
	c := newClient(t, address)
	defer c.Close()
	for _, topic := range topics {
		harness.CreateTopic(t, []string{address}, topic, 1, map[string]*string{"segment.bytes": new("1048576")})
		for range 3 {
			r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: make([]byte, 400_000)}
			harness.Must(t, c.ProduceSync(t.Context(), r).FirstErr())
		}
	}
	mustRun(t, "storage", "backup", "--link", backup+"/data", "--data-dir", original+"/data")
	harness.Must(t, waitForLog(p, "released the snapshot"))
	p.Kill()
	for _, topic := range topics {
		if !sharesFirstSegment(original, backup, topic) {
			t.Fatalf("the backup does not share the first segment of %s", topic)
		}
	}
	return original, backup
}

func TestBrokerOnOneSideOfALinkedBackupLeavesTheOther(t *testing.T) {
	t.Parallel()
	removed := []string{"compacted", "expired", "trimmed", "deleted", "torn"}
	topics := append([]string{"shortened", "reindexed"}, removed...)
	for _, onBackup := range []bool{false, true} {
		t.Run("onBackup="+strconv.FormatBool(onBackup), func(t *testing.T) {
			used, idle := linkedPair(t, topics)
			if onBackup {
				used, idle = idle, used
			}
			// Recovery makes the shared segments of two topics their last ones, and truncates one.
			harness.Must(t, os.Truncate(used+"/data/torn"+firstSegment, 500_000))
			for _, pattern := range []string{"torn-0/*2.log", "shortened-0/*2.log", "reindexed-0/*.timeindex", "checkpoint", "clean"} {
				names, err := filepath.Glob(used + "/data/" + pattern)
				harness.Must(t, err)
				for _, name := range names {
					harness.Must(t, os.Remove(name))
				}
			}
			before := describeTree(t, idle)

			p, address := runBroker(t, used, "--log-retention-check-interval-ms=20", "--log-cleaner-backoff-ms=10")
			changeLogs(t, address, topics)
			harness.Eventually(t, func() error {
				for _, topic := range removed {
					if sharesFirstSegment(used, idle, topic) {
						return fmt.Errorf("%s still has its first segment", topic)
					}
				}
				return nil
			})
			p.Kill()
			if diff := cmp.Diff(before, describeTree(t, idle)); diff != "" {
				t.Errorf("the other directory has changed (-before +after):\n%s", diff)
			}
		})
	}
}

// changeLogs appends to each topic, and then removes records in each way that a broker has.
func changeLogs(t *testing.T, address string, topics []string) {
	ctx, c := t.Context(), newClient(t, address)
	defer c.Close()
	for _, topic := range topics {
		harness.Must(t, c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("k")}).FirstErr())
	}
	admin := kadm.NewClient(c)
	for topic, config := range map[string]kadm.AlterConfig{
		"compacted": {Name: "cleanup.policy", Value: new("compact")},
		"expired":   {Name: "retention.ms", Value: new("1")},
	} {
		_, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{config}, topic)
		harness.Must(t, err)
	}
	offsets := kadm.Offsets{}
	offsets.AddOffset("trimmed", 0, 3, -1)
	_, err := admin.DeleteRecords(ctx, offsets)
	harness.Must(t, err)
	_, err = admin.DeleteTopic(ctx, "deleted")
	harness.Must(t, err)
}
