package usage

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestOfUserFollowsConnectionsAndEvictions(t *testing.T) {
	random, table := rand.New(rand.NewPCG(1, 2)), NewTable[struct{}](8, 1<<20)
	var open []*Client[struct{}]
	for range 2000 {
		if len(open) == 0 || random.IntN(2) == 0 {
			r, _ := table.Connect(Key{fmt.Sprint(random.IntN(4)), fmt.Sprint(random.IntN(20))})
			open = append(open, r)
		} else {
			table.Disconnect(open[0], 0)
			open = open[1:]
		}
		found := 0
		for user := range table.firstOfUser {
			for r := range table.OfUser(user) {
				if r.User != user || table.records[r.Key] != r {
					t.Fatalf("user %s: got the record %v, which is another's or evicted", user, r.Key)
				}
				found++
			}
		}
		if found != len(table.records) {
			t.Fatalf("got %d records by user, want %d", found, len(table.records))
		}
	}
}
