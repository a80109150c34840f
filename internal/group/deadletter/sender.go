package deadletter

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/limit"
)

// drainTime is how long waiting letters can delay a stop or a move of their coordinator.
const drainTime = time.Second

// Sender runs the queues of one coordinator. It is safe for concurrent use.
type Sender struct {
	send       func(context.Context, attempt) (WriteResponse, error)
	logger     *zap.Logger
	logLimiter limit.LogLimiter

	ctx     context.Context
	cancel  context.CancelFunc
	workers sync.WaitGroup
	active  atomic.Int64 // the count of workers
}

// NewSender returns a Sender without queues. w may be nil if no group has a target.
func NewSender(w *Writer, logger *zap.Logger) *Sender {
	s := &Sender{send: w.send, logger: logger}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Drain waits until no letter waits, for a second at most.
func (s *Sender) Drain() {
	deadline := time.Now().Add(drainTime)
	for s.active.Load() > 0 && time.Now().Before(deadline) {
		time.Sleep(drainTime / 200)
	}
}

// Close cancels the attempts and waits for them. Every Update must already report false.
func (s *Sender) Close() {
	s.cancel()
	s.workers.Wait()
}

func (s *Sender) start(work func()) {
	s.active.Add(1)
	s.workers.Go(func() {
		defer s.active.Add(-1)
		work()
	})
}
