package handlers

import (
	"fmt"
	"time"

	"kaasd/internal/codec/message"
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
	topic := r.topic("t-live", int32(r.live.quiet+r.live.greedy))
	for i := range r.live.quiet {
		r.startQuietConsumer(progressLog{topic, int32(i), quietBatch})
	}
	for i := range r.live.greedy {
		r.startGreedyConsumer(progressLog{topic, int32(r.live.quiet + i), progressRate / 20}, turn)
	}
}

// startQuietConsumer starts a consumer that must neither wait for a limit nor spin.
func (r *progressRun) startQuietConsumer(l progressLog) {
	const roundTrips = 10 * time.Millisecond
	p := r.connectWithID(fmt.Sprint("quiet-", l.index))
	polls := r.watch(p.clientID, quietMaxWait+roundTrips)
	isIdle := l.index%2 == 0
	next := r.start.Add(time.Duration(r.random.Int64N(int64(quietInterval))))
	fetch := r.tailFetcher(p, l)
	if l.index%10 == 2 {
		fetch = r.shareFetcher(p, []progressLog{l})
	}
	failed := false
	r.repeat(p, 0, func() {
		start, want, wantWait := time.Now(), 0, quietMaxWait
		if !isIdle && start.After(next) {
			r.appendTo(l, 1)
			next = next.Add(quietInterval)
			want, wantWait = 1, 0
		}
		got, size := fetch()
		polls.note(time.Now())
		r.count("fetches", r.charged(size, got[l.key()]))
		if wait := time.Since(start); !failed && (len(got) != want || wait != wantWait) {
			failed = true
			r.t.Errorf("%s got %d batches after %v, want %d after %v", p.clientID, len(got), wait, want, wantWait)
		}
	})
}

// tailFetcher is a fetcher that continues after the records that it has received.
func (r *progressRun) tailFetcher(p *peer, l progressLog) func() (delivered, int) {
	req := fetchOfLogs([]progressLog{l})
	position := &req.Topics[0].Partitions[0]
	return func() (delivered, int) {
		reply := p.send(kafka.KeyFetch, 13, req)
		resp := reply.message.(*message.FetchResponse)
		r.checkNoFalseGap(req, resp, position.FetchOffset)
		if len(resp.Responses) == 0 {
			return nil, 0
		}
		position.FetchOffset += int64(len(values(r.t, resp.Responses[0].Partitions[0].Records.Bytes)))
		return deliveredIn(resp), reply.size
	}
}

// startGreedyConsumer starts a consumer that finds one small batch at the end of its partition in each fetch.
func (r *progressRun) startGreedyConsumer(l progressLog, turn time.Duration) {
	r.appendTo(l, 1)
	p := r.connectWithID(fmt.Sprint("greedy-", l.index))
	wait := r.watch(p.clientID, turn)
	fetch := r.fetcher(p, "fixed", []progressLog{l})
	r.repeat(p, 500*time.Millisecond, func() {
		got, size := fetch()
		if len(got) > 0 {
			wait.note(time.Now())
		}
		r.count("fetches", r.charged(size, got[l.key()]))
	})
}
