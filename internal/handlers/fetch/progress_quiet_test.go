package fetch_test

import (
	"fmt"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// liveConsumers have no backlog. Each reads a partition of its own.
type liveConsumers struct {
	quiet  int // every second one is idle, and the others get a record every quietInterval
	greedy int // each asks for a tenth of the rate in small fetches
}

const (
	quietInterval = 5 * time.Second
	quietBatch    = 100
	quietMaxWait  = 500 * time.Millisecond
)

func (r *progressRun) startLiveConsumers(turn time.Duration) {
	if r.live == (liveConsumers{}) {
		return
	}
	topic := r.Topic("t-live", int32(r.live.quiet+r.live.greedy))
	for i := range r.live.quiet {
		r.startQuietConsumer(ProgressLog{Topic: topic, Index: int32(i), Batch: quietBatch})
	}
	for i := range r.live.greedy {
		r.startGreedyConsumer(ProgressLog{Topic: topic, Index: int32(r.live.quiet + i), Batch: progressRate / 20}, turn)
	}
}

// startQuietConsumer starts a consumer that must neither wait for a limit nor spin.
func (r *progressRun) startQuietConsumer(l ProgressLog) {
	const roundTrips = 10 * time.Millisecond
	p := r.ConnectWithID(fmt.Sprint("quiet-", l.Index))
	polls := r.watch(p.ClientID, quietMaxWait+roundTrips)
	isIdle := l.Index%2 == 0
	next := r.start.Add(time.Duration(r.random.Int64N(int64(quietInterval))))
	fetch := r.tailFetcher(p, l)
	if l.Index%10 == 2 {
		fetch = shareFetcher(r.Fixture, p, []ProgressLog{l})
	}
	failed := false
	r.repeat(p, 0, func() {
		start, want, wantWait := time.Now(), 0, quietMaxWait
		if !isIdle && start.After(next) {
			r.AppendTo(l, 1)
			next = next.Add(quietInterval)
			want, wantWait = 1, 0
		}
		got, size := fetch()
		polls.note(time.Now())
		r.count("fetches", r.charged(size, got[l.Key()]))
		if wait := time.Since(start); !failed && (len(got) != want || wait != wantWait) {
			failed = true
			r.T.Errorf("%s got %d batches after %v, want %d after %v", p.ClientID, len(got), wait, want, wantWait)
		}
	})
}

// tailFetcher is a fetcher that continues after the records that it has received.
func (r *progressRun) tailFetcher(p *Peer, l ProgressLog) func() (delivered, int) {
	req := fetchOfLogs([]ProgressLog{l})
	position := &req.Topics[0].Partitions[0]
	return func() (delivered, int) {
		reply := p.Send(kafka.KeyFetch, 13, req)
		resp := reply.Message.(*message.FetchResponse)
		checkNoFalseGap(r.Fixture, req, resp, position.FetchOffset)
		if len(resp.Responses) == 0 {
			return nil, 0
		}
		position.FetchOffset += int64(len(Values(r.T, resp.Responses[0].Partitions[0].Records.Bytes)))
		return deliveredIn(resp), reply.Size
	}
}

// startGreedyConsumer starts a consumer that finds one small batch at the end of its partition in each fetch.
func (r *progressRun) startGreedyConsumer(l ProgressLog, turn time.Duration) {
	r.AppendTo(l, 1)
	p := r.ConnectWithID(fmt.Sprint("greedy-", l.Index))
	wait := r.watch(p.ClientID, turn)
	fetch := fetcher(r.Fixture, p, "fixed", []ProgressLog{l})
	r.repeat(p, 500*time.Millisecond, func() {
		got, size := fetch()
		if len(got) > 0 {
			wait.note(time.Now())
		}
		r.count("fetches", r.charged(size, got[l.Key()]))
	})
}
