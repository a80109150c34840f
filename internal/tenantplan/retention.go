package tenantplan

import (
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// compareRetention finds the topics that a mistyped total retention could erase. It ignores their
// sizes, which are unknown after a restart. An exempt topic stops the change too, because it may be
// exempt only during a copy, or while brokers disagree about its cleanup.policy.
func (p *planner) compareRetention() {
	for _, c := range p.Changes {
		if !stored.CutsRetention(c.Old, c.Next) {
			continue
		}
		cut := Effect{Kind: Retention, Tenant: c.Name, Of: OfTopic, Flag: FlagDeleteData}
		cut.Limits = stored.KeyTotalRetention + " " + tenant.Storage.Format(c.Next.TotalRetention)
		for _, t := range metadata.TopicsWithin(p.Image.Topics(), c.Next.Prefix) {
			e := p.effect(cut)
			if t.Settings.ExemptBy != "" {
				e = p.effect(Effect{Kind: Exemption, Tenant: c.Name, Of: OfTopic})
			}
			e.Names.add(t.Name)
		}
	}
}
