package handlers

import (
	"context"
	"slices"
	"time"
	"unsafe"

	"kaasd/internal/kafka"
)

// holdAfter is how long a request runs before it pauses session timeouts, which takes the lock of each group.
// It is far below the shortest session timeout that groups allow by default, which is 6 s.
const holdAfter = 500 * time.Millisecond

// sessionHold keeps members in their groups, because their heartbeats are behind a request that may wait
// for a stalled disk or store. Each request of a member needs one or two, so those that end early are reused.
type sessionHold struct {
	h       *Handlers
	members []membership
	timer   *time.Timer
	ended   chan struct{}
}

// holdSessions holds the members and the senders until end is called.
func (h *Handlers) holdSessions(members []membership, senders ...membership) *sessionHold {
	if len(members)+len(senders) == 0 {
		return nil
	}
	hold, reused := h.spareHolds.Get().(*sessionHold)
	if !reused {
		hold = &sessionHold{h: h, ended: make(chan struct{})}
	}
	hold.members = append(append(hold.members, members...), senders...)
	if reused {
		hold.timer.Reset(holdAfter)
	} else {
		hold.timer = time.AfterFunc(holdAfter, hold.pause)
	}
	return hold
}

func (hold *sessionHold) pause() {
	pauses, _ := hold.h.pauseSessions(hold.members, 0)
	<-hold.ended
	pauses.resume()
}

// end accepts nil.
func (hold *sessionHold) end() {
	if hold == nil {
		return
	}
	if !hold.timer.Stop() { // pause owns the hold
		close(hold.ended)
		return
	}
	hold.members = slices.Delete(hold.members, 0, len(hold.members))
	hold.h.spareHolds.Put(hold)
}

// holdMembers is holdSessions for the members that use the connection.
func (s *session) holdMembers() *sessionHold { return s.h.holdSessions(s.members) }

// holdSender is holdSessions for the member of a request, which may be its first on the connection.
func (s *session) holdSender(group, member string) *sessionHold {
	return s.h.holdSessions(nil, membership{group, member})
}

// holdSessionsDuringWait extends holdMembers to the wait of the response.
func (c *call) holdSessionsDuringWait() {
	if c.reply.Wait == nil || len(c.members) == 0 {
		return
	}
	h, members, wait := c.h, slices.Clone(c.members), c.reply.Wait
	c.reply.WaitBytes += len(members) * int(unsafe.Sizeof(membership{}))
	c.reply.Wait = func(ctx context.Context) error {
		defer h.holdSessions(members).end()
		return wait(ctx)
	}
}

// waitsByChoice reports whether the client or its group decides how long a request takes. Such a
// wait must not keep a member alive, so its handler holds sessions only during a commit.
func waitsByChoice(key kafka.APIKey) bool {
	return key == kafka.KeyFetch || key == kafka.KeyShareFetch || key == kafka.KeyJoinGroup || key == kafka.KeySyncGroup
}
