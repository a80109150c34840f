//go:build !nocluster

package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

func TestClusterUnpin(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	b := c.Broker(1)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Plain))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	runInOrder(t, b, []commandCase{{"topic create t --partitions 4", exit.OK, ``}})
	pins := kadm.AlterPartitionAssignmentsReq{"t": {0: {1}, 1: {1}, 2: {1}, 3: {1}}}
	if results, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), pins); err != nil || results.Error() != nil {
		t.Fatal(err, results.Error())
	}
	c.AwaitBalance()
	runInOrder(t, b, []commandCase{
		{"cluster status --search t", exit.OK, `(t +\d +1 +\d+ +online, pinned to 1\n){4}`},
		{"cluster unpin t 1", exit.OK, `^unpinned t-1\n$`},
		{"cluster unpin t 1", exit.OK, `^none of the partitions is pinned\n$`},
		{"cluster unpin t 2 9", exit.Rejected, `^unpinned t-2\n.*t-9`},
		{"cluster unpin t -o json", exit.OK, `"unpinned":\[0,3\]`},
		{"cluster status --search t", exit.OK, `(t +\d +1 +\d+ +online\n){4}`},
		{"cluster unpin missing", exit.Rejected, `missing`},
		{"cluster unpin t first", exit.Usage, `not a partition number`},
		{"cluster unpin", exit.Usage, `missing topic`},
	})
	c.Stop(2)
	c.Start(2)
	runInOrder(t, b, []commandCase{{"cluster status", exit.OK, `\n1 +live\S* +2 .*\n2 +live +2 `}})
}
