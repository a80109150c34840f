package group

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/group/deadletter"
	"kaasd/internal/group/share"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// sendLetters passes the new failures of a locked share group to its queue of dead letters.
func (s *shard) sendLetters(now time.Time, g *group) {
	m, ok := g.share()
	if !ok {
		return
	}
	if m.HasTarget == nil && s.opts.DeadLetters != nil {
		m.HasTarget = func() bool { return s.opts.Metadata().GroupConfig(g.name).Share.DeadLetterTopic != "" }
	}
	if g.letters == nil {
		g.letters = s.letters.NewQueue(g.name, g.holding, s.updater(g))
		s.shareGroups.Store(g, g.holding)
	}
	g.letters.Collect(now, m, g.owner)
}

func (s *shard) updater(g *group) deadletter.Update {
	return func(f func()) bool { return s.apply(time.Now(), g, f) }
}

// abandonLetters reports the waiting letters of a locked group that has been deleted.
func (s *shard) abandonLetters(now time.Time, g *group) {
	if m, ok := g.share(); ok {
		m.DropTopics(slices.Collect(m.TopicIDs())...)
		s.sendLetters(now, g)
	}
}

// ShareGroupsOf returns the share groups of a stored tenant on this broker, those with the most drops
// first. It locks no group of another tenant.
func (s *Shards) ShareGroupsOf(name string) (all []stored.ShareGroupStatus) {
	for _, c := range s.Loaded() {
		for key, holding := range c.shard.Load().shareGroups.Range {
			if holding.(*tenant.Holding).Tenant().Pool != name {
				continue
			}
			g := key.(*group)
			g.observe(func() {
				if m, ok := g.share(); ok {
					n := m.FailureCounts()
					all = append(all, stored.ShareGroupStatus{
						Group: g.name, Written: n[share.Written], NoTarget: n[share.NoTarget], Dropped: n[share.Dropped],
					})
				}
			})
		}
	}
	slices.SortFunc(all, func(a, b stored.ShareGroupStatus) int {
		return cmp.Or(cmp.Compare(b.Dropped, a.Dropped), cmp.Compare(b.NoTarget+b.Written, a.NoTarget+a.Written),
			cmp.Compare(a.Group, b.Group))
	})
	return all
}
