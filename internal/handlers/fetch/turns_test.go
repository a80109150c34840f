package handlers

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/fetch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
)

// backlog creates topic t with six batches in each partition.
func (r *fixture) backlog(partitions int32, batch int) (logs []progressLog) {
	topic := r.topic("t", partitions)
	for index := range partitions {
		logs = append(logs, progressLog{topic, index, batch})
		r.appendTo(logs[index], 6)
	}
	return logs
}

// forEachCut runs a test under each limit of 10,000 bytes that cuts a response.
func forEachCut(t *testing.T, test func(*testing.T, *fixture)) {
	budget := policy.Budget{Fetch: 10_000}
	for name, p := range map[string]*policy.Policy{
		"quota": {}, "fetch.max.bytes": {},
		"pool":       floodPool(tenant.Limits{Rates: budget}),
		"total":      {Broker: budget},
		"topic rule": {Topics: []policy.Topic{{Name: "t", Budget: budget}}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newFixture(t, func(s *setup) {
					if name == "fetch.max.bytes" {
						s.properties = map[string]string{name: "10000"}
					}
				})
				if name == "quota" {
					r.limit(0, budget.Fetch)
				}
				r.Quotas.SetPolicy(p)
				test(t, r)
			})
		})
	}
}

func TestCutResponsesServeEachPartitionInTurn(t *testing.T) {
	for _, style := range fetchStyles {
		t.Run(style, func(t *testing.T) {
			forEachCut(t, func(t *testing.T, r *fixture) {
				r.commit(metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{"share.auto.offset.reset": "earliest"}})
				logs, p := r.backlog(4, 12_000), r.connectWithID("flood")
				fetch := r.fetcher(p, style, logs)
				for round := range 5 {
					var counts [4]int
					for served := 0; served < len(logs); sitOut(p.last.Mute) {
						got, _ := fetch()
						for k := range got {
							counts[k.Partition]++
							served++
						}
					}
					if counts != [4]int{1, 1, 1, 1} {
						t.Fatalf("round %d: got %v batches per partition, want one each", round, counts)
					}
				}
			})
		})
	}
}

func TestReconnectingConsumerReadsEveryPartition(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *fixture) {
		logs, seen := r.backlog(4, 12_000), map[int32]bool{}
		for range 100 {
			got, _ := r.fetcher(r.connectWithID("flood"), "fixed", logs)()
			for k := range got {
				seen[k.Partition] = true
			}
			time.Sleep(2 * time.Second)
		}
		if len(seen) != len(logs) {
			t.Errorf("got records of the partitions %v, want all four", seen)
		}
	})
}

func TestOwnMaxBytesKeepsTheOrderOfTheRequest(t *testing.T) {
	forEachCut(t, func(t *testing.T, r *fixture) {
		logs, p := r.backlog(4, 3000), r.connectWithID("flood")
		req := fetchOfLogs(logs)
		p.send(kafka.KeyFetch, 13, req) // is cut
		req.MaxBytes = 4000
		for i := range 10 {
			sitOut(p.last.Mute)
			time.Sleep(2 * time.Second)
			got := deliveredIn(p.send(kafka.KeyFetch, 13, req).message.(*message.FetchResponse))
			if i > 0 && (len(got) != 1 || got[logs[0].key()] == 0) {
				t.Fatalf("fetch %d: got %v, want only the first partition", i, got)
			}
		}
	})
}

func TestShareFetchDoesNotPassOverALargeBatch(t *testing.T) {
	runShare(t, func(t *testing.T, r *shareFixture) {
		var logs []progressLog
		topic := r.topic("u", 3)
		for index, size := range []int{6000, 6000, 200} {
			logs = append(logs, progressLog{topic, int32(index), size})
			r.appendTo(logs[index], 2)
		}
		r.limit(0, 10_000)
		p := r.connect(plainListener)
		fetch, counts := r.fetcher(p, "share", logs), [3]int{}
		for range 12 {
			got, _ := fetch()
			for k := range got {
				counts[k.Partition]++
			}
			time.Sleep(2 * time.Second)
		}
		if min(counts[0], counts[1], counts[2]) < 4 {
			t.Errorf("got %v of 12 responses per partition, want at least 4 each", counts)
		}
	})
}

func TestTurnsAreBounded(t *testing.T) {
	var inBroker atomic.Int64
	for others, most := range map[int64]int{0: fetch.MaxTurns, fetch.MaxBrokerTurns: fetch.OwnTurns} {
		inBroker.Store(others)
		turns := fetch.FetchTurns{InBroker: &inBroker}
		turns.NoteResponse(true, time.Now())
		for i := range fetch.MaxTurns + 100 {
			turns.MoveLast(fetch.TurnKeyOf(fmt.Sprint(i), 0))
			if len(turns.Last) > most {
				t.Fatalf("got %d turns, want at most %d", len(turns.Last), most)
			}
		}
		turns.NoteResponse(false, time.Now().Add(2*fetch.TurnsKept))
		if turns.Active() || inBroker.Load() != others {
			t.Errorf("got active = %v and %d turns in the broker, want false and %d", turns.Active(), inBroker.Load(), others)
		}
	}
	r := newFixture(t, func(s *setup) { s.properties = map[string]string{"fetch.max.bytes": "20000"} })
	p := r.connect(plainListener)
	r.fetcher(p, "fixed", r.backlog(50, 100))()
	held := r.Fetch.TurnCount.Load()
	p.session.End()
	if left := r.Fetch.TurnCount.Load(); held == 0 || left != 0 {
		t.Errorf("got %d turns before and %d after the disconnect, want some and 0", held, left)
	}
}
