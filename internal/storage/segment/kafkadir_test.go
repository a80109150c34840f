package segment

import (
	"errors"
	"path"
	"testing"

	"kaasd/internal/storage/vfs"
)

func TestKafkaDirIsRejectedUnchanged(t *testing.T) {
	const (
		kraft = "version=1\nnode.id=1\ncluster.id=MDEyMzQ1Njc4OTo7PD0-Pw\n"
		kaasd = kraft + "leader.epoch=0\n"
	)
	for name, tt := range map[string]struct {
		meta  string
		files []string
		want  error
	}{
		"directory ID":                  {kraft + "directory.id=ICEiIyQlJicoKSorLC0uLw\n", nil, ErrKafkaDir},
		"ZooKeeper mode":                {"#\r\nversion=0\r\nbroker.id=3\r\n", nil, ErrKafkaDir},
		"only formatted":                {kraft, []string{"bootstrap.checkpoint"}, ErrKafkaDir},
		"metadata log":                  {"", []string{"__cluster_metadata-0/x"}, ErrKafkaDir},
		"checkpoint":                    {"", []string{"cleaner-offset-checkpoint", "prices-0/00000000000000000000.log"}, ErrKafkaDir},
		"clean shutdown":                {kraft, []string{".kafka_cleanshutdown"}, ErrKafkaDir},
		"touched by an earlier release": {kaasd, []string{"__cluster_metadata-0/x"}, ErrKafkaDir},
		"claimed by an earlier release": {kaasd, []string{"bootstrap.checkpoint"}, nil},
		"used by an earlier release":    {kaasd, []string{"cleaner-offset-checkpoint", "__kaasd_metadata-0/x"}, nil},
		"empty volume":                  {"", []string{"lost+found/x", ".snapshot/x"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			if tt.meta != "" {
				must(t, vfs.WriteFile(c, "/data/"+propertiesFile, []byte(tt.meta)))
			}
			for _, file := range tt.files {
				must(t, c.MkdirAll(path.Dir("/data/"+file)))
				must(t, vfs.WriteFile(c, "/data/"+file, []byte("x")))
			}
			before := len(c.Calls())
			s, err := Open(testOptions(c, "/data"), nop, nil)
			if !errors.Is(err, tt.want) {
				t.Fatalf("Open: got %v, want %v", err, tt.want)
			}
			if err == nil {
				stop(t, s)
				return
			}
			if _, err := Verify(c, "/data", func(Finding) {}); !errors.Is(err, tt.want) {
				t.Errorf("Verify: got %v, want %v", err, tt.want)
			}
			if calls, locked := c.Calls()[before:], vfs.Exists(c, "/data/"+lockFile); len(calls) > 0 || locked {
				t.Errorf("directory changed: calls %q, lock file %v", calls, locked)
			}
		})
	}
}
