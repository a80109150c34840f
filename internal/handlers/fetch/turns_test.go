package fetch_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/fetch"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
)

// backlog creates topic t with six batches in each partition.
func backlog(r *Fixture, partitions int32, batch int) (logs []ProgressLog) {
	topic := r.Topic("t", partitions)
	for index := range partitions {
		logs = append(logs, ProgressLog{Topic: topic, Index: index, Batch: batch})
		r.AppendTo(logs[index], 6)
	}
	return logs
}

// forEachCut runs a test under each limit of 10,000 bytes that cuts a response.
func forEachCut(t *testing.T, test func(*testing.T, *Fixture)) {
	budget := tenant.Rates{Fetch: 10_000}
	for name, p := range map[string]*policy.Policy{
		"quota": {}, "fetch.max.bytes": {},
		"pool":       FloodPool(tenant.Limits{Rates: budget}),
		"total":      {Broker: budget},
		"topic rule": {Topics: []policy.Topic{{Name: "t", Rates: budget}}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t, func(s *Setup) {
					if name == "fetch.max.bytes" {
						s.Properties = map[string]string{name: "10000"}
					}
				})
				if name == "quota" {
					r.Limit(0, budget.Fetch)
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
			forEachCut(t, func(t *testing.T, r *Fixture) {
				r.Commit(metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{"share.auto.offset.reset": "earliest"}})
				logs, p := backlog(r, 4, 12_000), r.ConnectWithID("flood")
				fetch := fetcher(r, p, style, logs)
				for round := range 5 {
					var counts [4]int
					for served := 0; served < len(logs); SitOut(p.Last.Mute) {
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
	forEachCut(t, func(t *testing.T, r *Fixture) {
		logs, seen := backlog(r, 4, 12_000), map[int32]bool{}
		for range 100 {
			got, _ := fetcher(r, r.ConnectWithID("flood"), "fixed", logs)()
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
	forEachCut(t, func(t *testing.T, r *Fixture) {
		logs, p := backlog(r, 4, 3000), r.ConnectWithID("flood")
		req := fetchOfLogs(logs)
		p.Send(kafka.KeyFetch, 13, req) // is cut
		req.MaxBytes = 4000
		for i := range 10 {
			SitOut(p.Last.Mute)
			time.Sleep(2 * time.Second)
			got := deliveredIn(p.Send(kafka.KeyFetch, 13, req).Message.(*message.FetchResponse))
			if i > 0 && (len(got) != 1 || got[logs[0].Key()] == 0) {
				t.Fatalf("fetch %d: got %v, want only the first partition", i, got)
			}
		}
	})
}

func TestShareFetchDoesNotPassOverALargeBatch(t *testing.T) {
	runShare(t, func(t *testing.T, r *ShareFixture) {
		var logs []ProgressLog
		topic := r.Topic("u", 3)
		for index, size := range []int{6000, 6000, 200} {
			logs = append(logs, ProgressLog{Topic: topic, Index: int32(index), Batch: size})
			r.AppendTo(logs[index], 2)
		}
		r.Limit(0, 10_000)
		p := r.Connect(PlainListener)
		fetch, counts := fetcher(r.Fixture, p, "share", logs), [3]int{}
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
		turns := fetch.NewTurns(&inBroker)
		turns.NoteResponse(true, time.Now())
		for i := range fetch.MaxTurns + 100 {
			turns.MoveLast(fetch.TurnKeyOf(fmt.Sprint(i), 0))
			if turns.Len() > most {
				t.Fatalf("got %d turns, want at most %d", turns.Len(), most)
			}
		}
		turns.NoteResponse(false, time.Now().Add(2*fetch.TurnsKept))
		if turns.Active() || inBroker.Load() != others {
			t.Errorf("got active = %v and %d turns in the broker, want false and %d", turns.Active(), inBroker.Load(), others)
		}
	}
	r := NewFixture(t, func(s *Setup) { s.Properties = map[string]string{"fetch.max.bytes": "20000"} })
	p := r.Connect(PlainListener)
	fetcher(r, p, "fixed", backlog(r, 50, 100))()
	held := r.Fetch.TurnCount()
	p.Session.End()
	if left := r.Fetch.TurnCount(); held == 0 || left != 0 {
		t.Errorf("got %d turns before and %d after the disconnect, want some and 0", held, left)
	}
}
