//go:build e2e && linux

package powercut

import (
	"testing"

	"kaasd/test/harness"
)

// The previous release leaves as much in its write-ahead log as it ever does, and is in the middle of freeing it.
func TestUpgradeAfterACutWithAFullWAL(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, harness.Release(t, harness.Releases[harness.NewestRelease]), mountSmallVolume(t, kind))
		tp := n.createTopic("wide", 200, nil)
		for n.bytesOf("wal/*.wal") < smallWALBytes*5/8 {
			if tp.requests > 1000 {
				t.Fatalf("the write-ahead log stays at %d bytes", n.bytesOf("wal/*.wal"))
			}
			tp.write(1000)
		}
		const offset = 17
		harness.Must(t, commitOffset(n.dial(), "readers", tp.name, offset))
		tp.writeAndCut()

		n.Binary = binary
		n.restartAndCheck(tp)
		n.checkOffset("readers", tp.name, offset)
		tp.writeAndCut()
		n.restartAndCheck(tp)
		n.stopAndVerify()
	})
}
