package handlers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// misdirectedBatch is a batch that was rejected with NOT_LEADER_OR_FOLLOWER.
type misdirectedBatch struct {
	log cluster.LogID
	out *message.ProduceResponsePartition
}

// postpone reports whether a batch is left to appendArriving.
func (p *produceCall) postpone(b producedBatch) bool {
	log := b.log()
	if !p.awaited[log] { // a request that repeats a partition must keep its order
		_, arriving := p.h.Cluster.Moving(log)
		if !arriving || !p.c.mayAwaitMove(log) {
			return false
		}
	}
	if p.awaited == nil {
		p.awaited = map[cluster.LogID]bool{}
	}
	p.awaited[log] = true
	p.arriving = append(p.arriving, b)
	return true
}

// appendArriving waits once for the logs that this broker is loading, and appends their batches.
// The request's other batches are already on their way to the store.
func (p *produceCall) appendArriving(req *message.ProduceRequest) {
	if len(p.arriving) == 0 {
		return
	}
	p.c.leaveBacklog() // other tenants may be waiting for this request's place
	p.c.awaitMoves(time.Until(p.moveDeadline(req)), slices.Collect(maps.Keys(p.awaited))...)
	for _, b := range p.arriving {
		p.append(b)
	}
	p.appendStaged()
}

// moveDeadline ends a request's waits for moves early enough for an upload and the response. A
// producer that gives up first would send the stored batches again.
func (p *produceCall) moveDeadline(req *message.ProduceRequest) time.Time {
	return p.c.now.Add(uploadTimeout(req.TimeoutMs) / 2)
}

// heldResponse is a Produce response whose leader hints are added after the moves of its
// partitions. It waits in the connection's pipeline, so later requests are served meanwhile.
type heldResponse struct {
	*codec.Frame // without the hints until wait returns

	session     *session
	resp        *message.ProduceResponse
	misdirected []misdirectedBatch
	moving      []cluster.LogID
	deadline    time.Time
}

// redirect names the leaders of the misdirected batches. If a move delays their
// rejection, also that of an earlier request, it returns the response to hold.
func (p *produceCall) redirect(req *message.ProduceRequest) *heldResponse {
	if len(p.misdirected) == 0 || req.Acks == 0 {
		return nil
	}
	r := &heldResponse{session: p.c.session, resp: p.resp, misdirected: p.misdirected, deadline: p.moveDeadline(req)}
	var rejected []cluster.LogID
	for _, b := range p.misdirected {
		// A broker without a lease also rejects partitions that do not exist.
		if t, ok := p.c.image.TopicByID(b.log.Topic); ok && partition.CheckIndex(t, b.log.Partition) == nil {
			rejected = append(rejected, b.log)
		}
		if p.c.mayAwaitMove(b.log) {
			r.moving = append(r.moving, b.log)
		}
	}
	r.addHints()
	if len(r.moving) == 0 && len(p.awaited) == 0 && !p.c.heldLogs.holding() {
		return nil
	}
	p.c.heldLogs.hold(rejected)
	return r
}

func (r *heldResponse) addHints() {
	r.resp.NodeEndpoints = nil
	for _, b := range r.misdirected {
		b.out.CurrentLeader = r.session.leaderHint(b.log.Topic, b.log.Partition, errMisdirected)
		r.resp.NodeEndpoints = r.session.withEndpoint(r.resp.NodeEndpoints, b.out.CurrentLeader)
	}
}

var errMisdirected = kafka.Errorf(kafka.NotLeaderOrFollower, "the producer's previous batch was rejected and must be retried first")

// hold replaces the call's reply, which must be encoded, and frees the request's frame.
func (r *heldResponse) hold(c *call) {
	r.Frame = c.reply.Payload.(*codec.Frame)
	c.reply.Payload = r
	c.request.Keep(int64(heldBytesPerByte * r.Size()))
	// The call is reused for the next request, so the wait must not refer to it.
	header, route, translated, commit := c.header, c.route, c.translate(r.resp), c.reply.Wait
	c.reply.Wait = func(ctx context.Context) error {
		if commit != nil {
			if err := commit(ctx); err != nil {
				return err
			}
		}
		r.wait(ctx)
		v := header.Version
		hinted, err := codec.EncodeResponseChunked(header.CorrelationID, v, route.IsFlexible(v), route.FlexibleResponseHeader(v), translated)
		if err != nil {
			return fmt.Errorf("encode response: %w", err)
		}
		r.Frame.Release()
		r.Frame = hinted
		return nil
	}
}

// heldBytesPerByte is the approximate memory of a heldResponse for each encoded byte.
const heldBytesPerByte = 4

func (r *heldResponse) wait(ctx context.Context) {
	s := r.session
	if ended, stop := s.watchMovesFor(time.Until(r.deadline), r.moving); ended != nil {
		select {
		case <-ended:
		case <-ctx.Done():
		}
		stop()
	}
	r.addHints()
	s.heldLogs.release(func(log cluster.LogID) bool { return s.leaderHint(log.Topic, log.Partition, errMisdirected) != nil })
}

// heldLogs keeps the batches of any producer in order behind a held rejection:
//
//  1. Batch 1 is rejected during a log's last checkpoint, and its response is held.
//  2. The producer sends batches 2 to 5.
//  3. The checkpoint fails, so the log accepts appends again. They would get ahead of batch 1.
//
// A connection therefore rejects all batches for the rejected logs of a held response, moving or
// not, until no response is held and another broker leads them. If a log stays here, a retry cannot be
// told from a queued batch. The connection is then closed, which discards the queue.
//
// It is safe for concurrent use, and has at most one entry for each existing partition.
type heldLogs struct {
	mu        sync.Mutex
	responses int // that are held
	logs      map[cluster.LogID]bool
}

func (h *heldLogs) holding() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.responses > 0
}

// hold adds a response that rejects the logs.
func (h *heldLogs) hold(logs []cluster.LogID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.responses++
	if h.logs == nil {
		h.logs = map[cluster.LogID]bool{}
	}
	for _, log := range logs {
		h.logs[log] = true
	}
}

// release removes a response that is about to be sent.
func (h *heldLogs) release(ledElsewhere func(cluster.LogID) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.responses--
	if h.responses > 0 {
		return
	}
	maps.DeleteFunc(h.logs, func(log cluster.LogID, _ bool) bool { return ledElsewhere(log) })
	if len(h.logs) == 0 {
		h.logs = nil
	}
}

func (h *heldLogs) has(log cluster.LogID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.logs[log]
}

// checkHeld returns an error if a batch for a log of this broker may be queued behind a held rejection.
func (p *produceCall) checkHeld(log cluster.LogID) error {
	if !p.c.heldLogs.has(log) {
		return nil
	}
	if moving, _ := p.h.Cluster.Moving(log); !moving {
		p.c.reply.Close = true
	}
	return errMisdirected
}
