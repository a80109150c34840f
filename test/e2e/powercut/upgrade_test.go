//go:build e2e && linux

package powercut

import (
	"testing"

	"kaasd/test/harness"
)

// The previous release has written as much as makes it free its write-ahead log.
func TestUpgradeAfterACutWithAFullWAL(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		n := startNode(t, harness.Release(t, harness.Releases[harness.NewestRelease]), mountSmallVolume(t, kind))
		tp := n.createTopic("wide", 200, nil)
		// A release begins once half of the files are used, and they are not filled to their ends.
		for range smallWALBytes / 2 / (200 * 1000) {
			tp.write(1000)
		}
		if got := n.bytesOf("wal/*.wal"); got < smallWALBytes/4 {
			t.Fatalf("the write-ahead log has only %d bytes", got)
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
