package tenantplan

import "slices"

// compareLetters finds the share groups that the change parts from their dead-letter topic, or from a
// topic whose failed records they copy. Package deadletter writes neither across tenants.
func (p *planner) compareLetters() {
	for _, group := range p.Image.ConfiguredGroups() {
		config := &p.Image.GroupConfig(group).Share
		old, next := p.Old.OfName(group), p.Next.OfName(group)
		hasLetters := config.DeadLetterTopic != "" && p.Old.OfName(config.DeadLetterTopic) == old
		if !hasLetters || p.Cleans(old) {
			continue
		}
		isParted := func(topic string) bool { return p.Old.OfName(topic) == old && p.Next.OfName(topic) != next }
		e := Effect{Tenant: p.cause(old, next), Of: OfGroup}
		switch {
		case isParted(config.DeadLetterTopic):
			e.Kind = Letters
		case config.CopyFailed && slices.ContainsFunc(p.ShareTopics[group], isParted):
			e.Kind = Copies
		default:
			continue
		}
		p.effect(e).Names.add(group)
	}
}
