//go:build !nocluster

package provision

import "testing"

// Each of these continues from the same metadata, while earlier producers may still run.
func TestProducerIDsAreNotIssuedAgain(t *testing.T) {
	t.Parallel()
	fsys, open := stoppedDir(t)
	issued := map[int64]string{open.ID: "before the import"}
	issue := func(when string, c client) {
		id := c.begin("new").ID
		if earlier, ok := issued[id]; ok {
			t.Errorf("producer ID %d was issued %s and %s", id, earlier, when)
		}
		issued[id] = when
	}
	for _, when := range []string{"after an import", "after a second import"} {
		o := emptyStores()
		must(t, importDir(t, fsys, o))
		issue(when, startCluster(t, o))
	}
	for _, when := range []string{"after a recovery", "after a second recovery of the same objects"} {
		o, _ := withLostEtcd(t, fsys)
		must(t, recoverCluster(t, o))
		issue(when, startCluster(t, o))
	}
	issue("after a return to the single node", connect(t, startSingleNode(t, fsys).Plain))
}
