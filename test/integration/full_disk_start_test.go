package integration

import (
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// Without its spare file, the directory is like one whose recovery has been interrupted.
func TestStartOnAFullDiskAfterAPowerCut(t *testing.T) {
	t.Parallel()
	for name, hasSpare := range map[string]bool{"with the spare file": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			start := func(fs *vfs.Crash) *rawClient {
				noReserve := func(c *broker.Config) { c.Storage.DiskReserve = 0 }
				return dial(t, brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, fs.BootID()), noReserve).Plain)
			}
			fs := vfs.NewCrash("/data")
			x := startTxnClient(start(fs), txnV2, "orders")
			x.newTopic("large")
			x.produceBytes("large", 900_000)
			x.write("open", "orders")
			x.commitTo("reader", "orders", 1)

			fs = fs.AfterPowerCut(0)
			if !hasSpare {
				if err := fs.Remove("/data/wal/spare"); err != nil {
					t.Fatal(err)
				}
			}
			fs.Fill()
			x.rawClient = start(fs)
			want := map[bool]kafka.Code{true: kafka.NoError, false: kafka.CoordinatorNotAvailable}[hasSpare]
			expectEqual(t, "before the deletion", listGroupsCode(x.rawClient), want)
			expectEqual(t, "end of the topic that fits", endOffset(x.rawClient, "large"), 1)

			x.deleteTopic("large")
			eventually(t, "the coordinators", func() bool { return listGroupsCode(x.rawClient) == kafka.NoError })
			expectEqual(t, "committed offset", x.committedOffsetOf("reader", "orders"), 1)
			eventually(t, "the commit", func() bool { return x.end(true) == kafka.NoError })
			eventually(t, "its record", func() bool { return strings.Contains(x.readCommitted(t, "orders"), "open") })
		})
	}
}

func listGroupsCode(p *rawClient) kafka.Code {
	return call[message.ListGroupsResponse](p, 4, &message.ListGroupsRequest{}).ErrorCode
}
