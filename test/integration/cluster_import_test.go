//go:build !nocluster

package integration

import (
	"testing"

	"kaasd/internal/provision"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// TestImportOfReleasedDirectories imports the cleanly stopped data directories of each release.
func TestImportOfReleasedDirectories(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	forEachFixture(t, "data-*-stopped.zip", func(t *testing.T, f fixture) {
		dir, err := segment.OpenStopped(vfs.OS(), f.extract(t))
		noErrors(t, err)
		defer dir.Close()
		c := newFixtureCluster(t)
		_, err = provision.Import(t.Context(), dir, provision.Options{KV: c.KV, Bucket: c.Bucket, Shards: fixtureShards})
		noErrors(t, err)
		f.expectState(t, "after the import", c.Start(1))
		f.expectStateOnSecondBroker(t, c)
	})
}
