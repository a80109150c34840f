package handlers

import (
	"context"
	"slices"
	"sync"
	"time"

	"kaasd/internal/cluster"
)

// While a partition moves between brokers, a client can be told only that it has no leader. Many
// then back off for seconds, or use up their retries, although a move takes a fraction of a second.
// So these requests wait for the moves that concern them:
//
//	Produce                  holds a rejection until it can name the new leader (produce_move.go)
//	Fetch, ShareFetch        do the same, unless they have records
//	Metadata, DescribeTopicPartitions, FindCoordinator
//	                         wait for the leaders that their response lacks
//
// A broker that is itself loading the log serves the request after the wait.

// A wait delays the later requests of its connection, so a connection waits for at most
// moveAllowance in any movePeriod.
const (
	moveAllowance = 2 * time.Second
	movePeriod    = 10 * time.Second
)

// mayAwaitMove reports whether a request for a log would wait.
func (s *session) mayAwaitMove(log cluster.LogID) bool {
	moving, _ := s.h.Cluster.Moving(log)
	return moving && s.moveWaits.allowsMore(time.Now())
}

// watchMoves starts the wait for those logs that are moving. ended is closed when their moves or
// the connection's allowance have ended. The caller must then call stop, and may do so earlier.
// Both results are nil if there is nothing to wait for. Any goroutine may call watchMoves.
func (s *session) watchMoves(logs []cluster.LogID) (ended <-chan struct{}, stop func()) {
	return s.watchMovesFor(moveAllowance, logs)
}

// watchMovesFor is watchMoves with a further limit.
func (s *session) watchMovesFor(limit time.Duration, logs []cluster.LogID) (ended <-chan struct{}, stop func()) {
	if !slices.ContainsFunc(logs, s.mayAwaitMove) {
		return nil, nil
	}
	now := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), min(limit, s.moveWaits.begin(now).Sub(now)))
	go func() {
		defer cancel()
		s.h.Cluster.AwaitMoves(ctx, logs)
	}()
	return ctx.Done(), func() {
		cancel()
		s.moveWaits.end(time.Now())
	}
}

// awaitMoves parks the request for watchMovesFor. It reports false if there was nothing to wait for,
// or if the server needs the response at once.
func (c *call) awaitMoves(limit time.Duration, logs ...cluster.LogID) bool {
	ended, stop := c.watchMovesFor(limit, logs)
	if ended == nil {
		return false
	}
	defer stop()
	c.releaseSlot()
	return c.parkUntil(ended)
}

// awaitListedLeaders updates a response of the given size until none of its partitions lacks a
// leader because of a move. Other moves may begin during a wait, so one is not enough.
func (c *call) awaitListedLeaders(bytes int, leaderless func() []cluster.LogID, update func()) error {
	for waited := c.h.clustered(); waited; {
		logs := leaderless()
		if len(logs) == 0 {
			break
		}
		c.request.Keep(int64(bytes))
		waited = c.awaitMoves(moveAllowance, logs...)
		if err := c.prepareResponse(bytes); err != nil {
			return err
		}
		update() // even without a wait, because a move may have just ended
	}
	return nil
}

// moveWaits accounts for the time that a connection has waited for moves. It is safe for concurrent
// use, because a pipelined response waits while later requests are served.
type moveWaits struct {
	mu      sync.Mutex
	recent  []pastWait // those that ended within movePeriod, one entry for each second
	running int        // overlapping waits count once
	start   time.Time  // of the running waits
}

type pastWait struct {
	end    time.Time
	length time.Duration
}

func (w *moveWaits) allowsMore(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Before(w.deadline(now))
}

// begin starts a wait, and returns when it must end.
func (w *moveWaits) begin(now time.Time) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == 0 {
		w.start = now
	}
	w.running++
	return w.deadline(now)
}

func (w *moveWaits) end(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	if w.running > 0 {
		return
	}
	length := now.Sub(w.start)
	if last := len(w.recent) - 1; last >= 0 && w.recent[last].end.Unix() == now.Unix() {
		length += w.recent[last].length
		w.recent = w.recent[:last]
	}
	w.recent = append(w.recent, pastWait{now, length})
}

// deadline returns when the allowance is used up if the connection waits from now on. The caller
// holds mu.
func (w *moveWaits) deadline(now time.Time) time.Time {
	if w.running > 0 {
		now = w.start
	}
	w.recent = slices.DeleteFunc(w.recent, func(p pastWait) bool { return now.Sub(p.end) >= movePeriod })
	left := moveAllowance
	for _, p := range w.recent {
		left -= p.length
	}
	return now.Add(left)
}
