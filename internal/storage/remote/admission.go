package remote

import (
	"time"

	"kaasd/internal/limit/turns"
)

const (
	// maxPassingRequest is the largest request with which a quiet tenant passes those that wait.
	// A larger one is the next to go.
	maxPassingRequest = 256 << 10

	// maxUnsealed objects wait for an upload before producers do. More would only add to the delay.
	maxUnsealed = 3

	// Requests that have waited go at fullPace bytes per second at most, so that their appends
	// count before the whole queue is admitted.
	fullPace = 4e9

	// paceSlack keeps late timers from lowering the pace.
	paceSlack = 2 * time.Millisecond
)

// admission is the state with which a writer admits Produce requests by tenant; see the package
// comment. writer.mu guards it.
type admission struct {
	queue  *turns.ByteQueue
	window uploadWindow
	nextAt time.Time // no request leaves the queue before it
	timed  bool      // a timer will call admitWaiting
}

// AdmitProduce decides when a Produce request of size bytes is read. Unless turn is nil, the
// request waits until it is closed, and done must be called once, after that or to give up.
func (s *Store) AdmitProduce(writer turns.Tenant, size int) (turn <-chan struct{}, done func()) {
	if s.o.NoTurns {
		return nil, nil
	}
	return s.session.Load().writer.admit(writer, int64(size))
}

func (w *writer) admit(tenant turns.Tenant, size int64) (turn <-chan struct{}, done func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := &w.admission
	now := time.Now()
	a.queue.Note(tenant, now)
	if !w.takesTurns() {
		return nil, nil
	}
	early := a.window.limited() && now.Before(a.nextAt)
	admitted := a.queue.Empty() && !early && w.hasRoom()
	if !admitted && size <= maxPassingRequest {
		admitted = a.queue.Pass(tenant, size)
	}
	if admitted {
		w.pace(size, now)
		return nil, nil
	}
	ticket := a.queue.Push(tenant, size)
	w.admitWaiting()
	return ticket.Turn(), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		a.queue.Cancel(ticket)
	}
}

// takesTurns is false during an outage, so that producers get its errors. The caller holds mu.
func (w *writer) takesTurns() bool {
	return w.admission.queue.Shared() && !w.stalled.Load() && w.session.ctx.Err() == nil
}

// hasRoom reports whether a busy tenant may add to the backlog. It is false before
// waitForCapacity blocks everyone. The caller holds mu.
func (w *writer) hasRoom() bool {
	if window := &w.admission.window; window.limited() && w.backlog >= window.bytes {
		return false
	}
	return len(w.unsealed) < maxUnsealed && !w.almostFull()
}

// almostFull reports whether only the quiet tenants' reserve is left. The caller holds mu.
func (w *writer) almostFull() bool {
	buffers := w.session.store.o.bufferBytes()
	return w.memory >= buffers-buffers/16 || w.checkpointsBehind()
}

// pace delays the request after an admitted one. A limited window is thus spread over parallel
// uploads. Nothing is reserved, so a client that is slow to send holds nobody up. The caller holds mu.
func (w *writer) pace(size int64, now time.Time) {
	a := &w.admission
	perSecond := fullPace
	if a.window.limited() {
		perSecond = float64(a.window.bytes) / minUploadTarget.Seconds()
	}
	cost := time.Duration(float64(size) / perSecond * float64(time.Second))
	ahead := max(a.nextAt.Sub(now), -paceSlack)
	a.nextAt = now.Add(min(ahead+cost, minUploadTarget))
}

// admitWaiting gives turns to the requests that may go now. The caller holds mu.
func (w *writer) admitWaiting() {
	a := &w.admission
	for !a.queue.Empty() {
		now := time.Now()
		switch {
		case !w.takesTurns():
			a.queue.Next()
		case a.timed || !w.hasRoom():
			return
		case now.Before(a.nextAt):
			a.timed = true
			time.AfterFunc(a.nextAt.Sub(now), w.resumeAdmission)
		default:
			w.pace(a.queue.Next(), now)
		}
	}
}

func (w *writer) resumeAdmission() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.admission.timed = false
	w.admitWaiting()
}
