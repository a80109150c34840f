package consumer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/group/epoch"
)

func randomRack(r *rand.Rand) string {
	return []string{"a", "b", "c", "a", "b", "c", "d", ""}[r.IntN(8)]
}

func randomMembers(r *rand.Rand) (members []*Member, all []int) {
	for i := range 1 + r.IntN(9) {
		members = append(members, &Member{Rack: randomRack(r)})
		all = append(all, i)
	}
	return members, all
}

func randomTopic(r *rand.Rand, id, partitions int, subscribers []int) topic {
	t := newTopic(id, partitions, subscribers)
	for range partitions {
		t.racks = append(t.racks, randomRack(r))
	}
	return t
}

// owners fails unless each partition has exactly one owner, which subscribes to it.
func owners(t *testing.T, members []*Member, topics []topic) map[epoch.Unit]int {
	t.Helper()
	ownerOf, units := map[epoch.Unit]int{}, 0
	for i, m := range members {
		for _, u := range m.Target {
			ownerOf[u] = i
			units++
		}
	}
	for _, topic := range topics {
		for p := range topic.Partitions {
			if i, ok := ownerOf[topic.unit(p)]; !ok || !slices.Contains(topic.subscribers, i) {
				t.Fatalf("%v belongs to none of %v", topic.unit(p), topic.subscribers)
			}
			units--
		}
	}
	if units != 0 {
		t.Fatalf("%d partitions too many are assigned", units)
	}
	return ownerOf
}

// checkMostLocal fails unless the counts are even, and no even assignment has more local
// partitions. All members must subscribe to all topics.
func checkMostLocal(t *testing.T, members []*Member, topics []topic) {
	t.Helper()
	led, inRack := map[string]int{}, map[string]int{}
	partitions := len(owners(t, members, topics))
	for _, topic := range topics {
		for _, rack := range topic.racks {
			led[rack]++
		}
	}
	share, got := partitions/len(members), 0
	for _, m := range members {
		inRack[m.Rack]++
		got += newRackTable(topics).countLocal(m, m.Target)
		if n := len(m.Target); n != share && n != share+1 {
			t.Fatalf("a member has %d partitions, want %d or one more", n, share)
		}
	}
	delete(inRack, "")
	withinShares, beyond := 0, 0
	for rack, n := range inRack {
		withinShares += min(led[rack], n*share)
		beyond += min(max(led[rack]-n*share, 0), n)
	}
	if want := withinShares + min(beyond, partitions%len(members)); got != want {
		t.Fatalf("got %d local partitions, want %d", got, want)
	}
}

func forSeeds(t *testing.T, test func(r *rand.Rand)) {
	var seed uint64
	defer func() {
		if t.Failed() {
			t.Log("seed", seed)
		}
	}()
	for ; seed < 400; seed++ {
		test(rand.New(rand.NewPCG(seed, 0)))
	}
}

func TestUniformIsAsLocalAsBalanceAllows(t *testing.T) {
	forSeeds(t, func(r *rand.Rand) {
		members, all := randomMembers(r)
		topics := []topic{randomTopic(r, 0, 1+r.IntN(20), all), randomTopic(r, 1, 1+r.IntN(5), all)}
		reassign(members, topics)
		for range 5 {
			checkMostLocal(t, members, topics)
			if moved := reassign(members, topics); moved != 0 {
				t.Fatalf("%d partitions moved without a change", moved)
			}
			topics[0].racks[r.IntN(len(topics[0].racks))] = randomRack(r)
			if moved := reassign(members, topics); moved > 4 { // itself, the remainder and what they displace
				t.Fatalf("%d partitions moved for one new leader", moved)
			}
		}
	})
}

func TestRacksKeepDifferentSubscriptionsBalanced(t *testing.T) {
	forSeeds(t, func(r *rand.Rand) {
		members, all := randomMembers(r)
		var topics []topic
		for id := range 1 + r.IntN(4) {
			subscribers := slices.Sorted(slices.Values(r.Perm(len(all))[r.IntN(len(all)):]))
			topics = append(topics, randomTopic(r, id, 1+r.IntN(20), subscribers))
		}
		reassign(members, topics)
		for u, owner := range owners(t, members, topics) {
			lighter := func(i int) bool { return len(members[i].Target)+1 < len(members[owner].Target) }
			if slices.ContainsFunc(topics[u.Topic[0]].subscribers, lighter) {
				t.Fatalf("%v belongs to %d, which is not among the least loaded", u, owner)
			}
		}
		if moved := reassign(members, topics); moved != 0 {
			t.Fatalf("%d partitions moved without a change", moved)
		}
	})
}

func storeRange(members []*Member, topics []topic) {
	for i, units := range assignRange(members, topics) {
		members[i].Target = epoch.NewSet(units)
	}
}

func TestRangeIsAsLocalAsBalanceAllows(t *testing.T) {
	forSeeds(t, func(r *rand.Rand) {
		members, all := randomMembers(r)
		topics := []topic{randomTopic(r, 0, 1+r.IntN(20), all)}
		storeRange(members, topics)
		checkMostLocal(t, members, topics)
	})
}

func TestRangeCopartitionsAcrossRacks(t *testing.T) {
	forSeeds(t, func(r *rand.Rand) {
		members, all := randomMembers(r)
		n := 1 + r.IntN(20)
		topics := []topic{randomTopic(r, 0, n, all), randomTopic(r, 1, n+1, all), randomTopic(r, 2, n, all), randomTopic(r, 3, n, all[:1])}
		storeRange(members, topics)
		ownerOf, counts := owners(t, members, topics), make([]int, len(members))
		for p := range int32(n) {
			a, b := ownerOf[topics[0].unit(p)], ownerOf[topics[2].unit(p)]
			if a != b {
				t.Fatalf("partition %d belongs to members %d and %d", p, a, b)
			}
			counts[a]++
		}
		if slices.Max(counts) > slices.Min(counts)+1 {
			t.Fatalf("got the counts %v, want even ones", counts)
		}
	})
}

func TestRangeFollowsMostLeaders(t *testing.T) {
	members := []*Member{{Rack: "a"}, {Rack: "b"}}
	var topics []topic
	for id, racks := range [][]string{{"a", "b"}, {"b", "a"}, {"b", "a"}} {
		topics = append(topics, topic{newTopic(id, 2, nil).Topic, []int{0, 1}, racks})
	}
	if got := fmt.Sprint(rangeOwners(members, topics)); got != "[1 0]" {
		t.Errorf("got the owners %s, want [1 0]", got)
	}
}

func TestRacksWithoutLeadersChangeNothing(t *testing.T) {
	forSeeds(t, func(r *rand.Rand) {
		members, all := randomMembers(r)
		for _, m := range members {
			m.Rack = []string{"", "elsewhere"}[r.IntN(2)]
		}
		n := 1 + r.IntN(20)
		for name, assign := range assignors {
			want, got := assign(members, []topic{newTopic(0, n, all)}), assign(members, []topic{randomTopic(r, 0, n, all)})
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("%s (-want +got):\n%s", name, diff)
			}
		}
	})
}
