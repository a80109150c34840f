package admin

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"
)

func fakeCluster() (Cluster, iter.Seq[Log], error) {
	one, two := new(int32(1)), new(int32(2))
	return Cluster{Brokers: []ClusterBroker{{ID: 1}, {ID: 2}}}, slices.Values([]Log{
		{Topic: "Orders", State: LogOnline, Owner: one},
		{Topic: "Orders", Partition: 1, State: LogMoving, Owner: one, Epoch: 3, MovingTo: two, PinnedTo: two},
		{Topic: "Orders", Partition: 2, State: LogOffline},
		{Topic: "(groups)", Shard: true, State: LogLoading, Owner: two},
	}), nil
}

func TestClusterDocument(t *testing.T) {
	for _, tt := range []struct {
		query string
		err   error
		code  int
		want  string
	}{
		{"", nil, 200, `"partitions":2,"shards":0},{"id":2,`},
		{"search=none", nil, 200, `"partitions":0,"shards":1}],"counts":{"partitions":3,"shards":1,"leaderless":2,"moving":1},"matched":0,"logs":[]}`},
		{"search=orders&limit=2", nil, 200, `"matched":3,"logs":[` +
			`{"topic":"Orders","partition":2,"shard":false,"state":"offline","owner":null,"epoch":0},` +
			`{"topic":"Orders","partition":1,"shard":false,"state":"moving","owner":1,"epoch":3,"moving_to":2,"pinned_to":2}]}`},
		{"topic=a", nil, 400, "unknown parameter"},
		{"", ErrSingleNode, 404, "single node"},
		{"", errors.New("starting"), 503, "starting"},
	} {
		d := fakeDeps()
		if tt.err != nil {
			d.Cluster = func() (Cluster, iter.Seq[Log], error) { return Cluster{}, nil, tt.err }
		}
		r := doRequest(t, Options{}, d, "GET", "/v1/cluster?"+tt.query)
		if got := body(t, r); r.StatusCode != tt.code || !strings.Contains(got, tt.want) {
			t.Errorf("?%s: got %d %s, want %d with %s", tt.query, r.StatusCode, got, tt.code, tt.want)
		}
	}
}
