package share

import (
	"time"

	"kaasd/internal/kafka"
)

// minRelayIdle is the least time for which an unused relayed session is kept. The
// broker that should close it may have died.
const minRelayIdle = 5 * time.Minute

// Relay identifies a request that another broker, the leader of its partitions, serves
// through the coordinator. It is zero for a request that the coordinator received.
type Relay struct {
	Broker kafka.BrokerID
	Token  uint64 // unique and not zero
}

// sessionKey identifies a session. A member has one with each broker that it fetches from.
type sessionKey struct {
	memberID string
	route
}

type route struct {
	relayed bool
	broker  kafka.BrokerID
}

func (r Relay) sessionKey(memberID string) sessionKey {
	return sessionKey{memberID, route{r.Token != 0, r.Broker}}
}

// Resume returns the handle of a relayed request. It fails once the session has had a
// later request, so a delayed call changes nothing.
func (g *Group) Resume(env *Env, memberID string, r Relay) (Handle, error) {
	s := g.sessions[r.sessionKey(memberID)]
	if s == nil || s.token != r.Token {
		return Handle{}, ErrNoSession
	}
	g.keepAlive(env, s)
	return Handle{s, s.generation, s.connection}, nil
}

// ExtendLocks accounts for a mute of d on the broker that relays a session.
func (*Group) ExtendLocks(h Handle, d time.Duration) { h.session.muted.elapsed += d }

// keepAlive postpones the expiry of a relayed session beyond that of its locks.
func (g *Group) keepAlive(env *Env, s *session) {
	if s.relayed {
		s.expires = env.Now.Add(max(minRelayIdle, 2*env.Config.Share.LockDuration))
		g.nextExpiry = earliest(g.nextExpiry, s.expires)
	}
}

func (g *Group) expireRelayed(now time.Time) {
	for _, s := range g.sessions {
		if s.relayed && !now.Before(s.expires) {
			g.closeSession(s)
		} else {
			g.nextExpiry = earliest(g.nextExpiry, s.expires)
		}
	}
}

// followLeader undoes the acquisitions through a partition's earlier leaders, as a
// restart would. Clients drop those acknowledgements, so the locks could only expire.
func (g *Group) followLeader(pos *Position, leader route) error {
	switch known := g.partition(pos.Key).leaderEpoch; {
	case pos.LeaderEpoch == known:
		return nil
	case pos.LeaderEpoch < known:
		return kafka.Errorf(kafka.NotLeaderOrFollower, "the partition has a new leader with epoch %d", known)
	}
	g.edit(pos.Key, func(p *partition) {
		p.leaderEpoch = pos.LeaderEpoch
		for i, s := range p.spans {
			if s.lock != nil && s.lock.owner.route != leader {
				p.spans[i].delivery = delivery{count: s.count - 1}
				p.freed = true
			}
		}
	})
	return nil
}
