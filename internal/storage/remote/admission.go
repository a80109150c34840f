package remote

import (
	"time"

	"kaasd/internal/limit/turns"
)

const (
	// maxPassingRequest is the largest request with which a quiet tenant or a light connection passes
	// those that wait. A larger one is the next to go. With a higher value, a backfill's requests pass too
	// whenever its tenant has credit, and lengthen the backlog. With a lower one, more of a quiet tenant's
	// requests wait for room. A connection's own credit covers no larger request either; see turns.FlowQueue.
	maxPassingRequest = 256 << 10

	// maxUnsealed objects wait for an upload before producers do. More would only add to the delay. With
	// fewer, uploads that end together would find no full object to go on with. The value is a guess.
	maxUnsealed = 3

	// This fraction of the upload buffers is left to quiet tenants and light connections. With a higher
	// divisor, requests that were admitted together fill it sooner, and everyone then waits. With a lower
	// one, a backfill has less in flight. The value is a guess.
	reserveDivisor = 16

	// Requests that have waited go at fullPace bytes per second at most, so that their appends
	// count before the whole queue is admitted. A faster pace overshoots the room by more. A much
	// slower one would limit the throughput. The value is a guess.
	fullPace = 4e9

	// paceSlack keeps late timers from lowering the pace, so it must exceed their usual delay of about a
	// millisecond. After a pause, requests for that long go at once, so more allows larger bursts.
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
func (s *Store) AdmitProduce(writer turns.Tenant, flow *turns.Flow, size int) (turn <-chan struct{}, done func()) {
	if s.o.NoTurns {
		return nil, nil
	}
	return s.session.Load().writer.admit(writer, flow, int64(size))
}

func (w *writer) admit(tenant turns.Tenant, flow *turns.Flow, size int64) (turn <-chan struct{}, done func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := &w.admission
	now := time.Now()
	a.queue.Note(tenant, now)
	if w.inOutage() {
		return nil, nil
	}
	early := w.windowLimits() && now.Before(a.nextAt)
	admitted := a.queue.Empty() && !early && w.hasRoom()
	if admitted {
		a.queue.Charge(tenant, flow, size)
	} else if size <= maxPassingRequest {
		admitted = a.queue.Pass(tenant, flow, size)
	}
	if admitted {
		w.pace(size, now)
		return nil, nil
	}
	ticket := a.queue.Push(tenant, flow, size)
	w.admitWaiting()
	return ticket.Turn(), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		a.queue.Cancel(ticket)
	}
}

// inOutage reports whether nobody may wait, because producers must get the outage's errors.
func (w *writer) inOutage() bool { return w.stalled.Load() || w.session.ctx.Err() != nil }

// takesTurns reports whether the backlog is kept short for the sake of other tenants. That costs PUTs,
// so a single tenant waits only when the buffers are almost full. The caller holds mu.
func (w *writer) takesTurns() bool { return w.admission.queue.Shared() && !w.inOutage() }

// windowLimits reports whether the uploadWindow holds requests back. The caller holds mu.
func (w *writer) windowLimits() bool { return w.takesTurns() && w.admission.window.limited() }

// hasRoom reports whether a busy tenant may add to the backlog. It is false before
// waitForCapacity blocks everyone. The caller holds mu.
func (w *writer) hasRoom() bool {
	if w.windowLimits() && w.backlog >= w.admission.window.bytes {
		return false
	}
	if w.takesTurns() && len(w.unsealed) >= maxUnsealed {
		return false
	}
	return !w.almostFull()
}

// almostFull reports whether only the reserve for quiet tenants and light connections is left.
// The caller holds mu.
func (w *writer) almostFull() bool {
	buffers := w.session.store.o.bufferBytes()
	return w.memory >= buffers-buffers/reserveDivisor || w.checkpointsBehind()
}

// fillsSoon reports whether a single tenant's requests wait for earlier objects, and will then fill the
// open one. Sealing that for a light connection would only add PUTs. The caller holds mu.
func (w *writer) fillsSoon() bool {
	return !w.admission.queue.Shared() && !w.admission.queue.Empty() && len(w.sealed) > 0
}

// pace delays the request after an admitted one. A limited window is thus spread over parallel
// uploads. Nothing is reserved, so a client that is slow to send holds nobody up. The caller holds mu.
func (w *writer) pace(size int64, now time.Time) {
	a := &w.admission
	perSecond := fullPace
	if w.windowLimits() {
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
		case w.inOutage():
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
