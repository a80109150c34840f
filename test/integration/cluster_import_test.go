//go:build !nocluster

package integration

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/provision"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// TestImportOfEarlierReleases imports the cleanly stopped fixtures of TestUpgrade.
func TestImportOfEarlierReleases(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(releasesDir + "/*-stopped.zip")
	if err != nil || len(archives) == 0 {
		t.Fatalf("got fixtures %q (error %v), want at least one", archives, err)
	}
	for _, path := range archives {
		t.Run(filepath.Base(path), func(t *testing.T) {
			want, readErr := os.ReadFile(strings.TrimSuffix(path, ".zip") + ".txt")
			archive, err := zip.OpenReader(path)
			noErrors(t, readErr, err)
			defer archive.Close()
			dataDir := t.TempDir()
			noErrors(t, os.CopyFS(dataDir, archive))
			dir, err := segment.OpenStopped(vfs.OS(), dataDir)
			noErrors(t, err)
			defer dir.Close()

			c := brokertest.StartCluster(t, 0, withTokenKey(fixtureTokenKey), func(c *broker.Config) {
				c.Quota.Model, c.Cluster.Shards = "kafka", 4
				c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:ANONYMOUS"}}
				maps.Copy(c.Properties, fixtureProperties)
				c.Storage.ProducerExpiry = 100 * 365 * 24 * time.Hour
			})
			_, err = provision.Import(t.Context(), dir, provision.Options{KV: c.KV, Bucket: c.Bucket, Shards: 4})
			noErrors(t, err)
			first := c.Start(1)
			format2 := ""
			if meta, _ := fs.ReadFile(archive, "meta.properties"); !bytes.HasPrefix(meta, []byte("version=1\n")) {
				format2 = describeFormat2(t, first.Plain, first.SASL) // its raw clients need one broker
			}
			if diff := cmp.Diff(string(want), describeStoredState(t, c.Start(2).Plain)+format2); diff != "" {
				t.Errorf("state of the cluster (-want +got):\n%s", diff)
			}
		})
	}
}
