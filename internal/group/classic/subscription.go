package classic

import "encoding/binary"

// consumerProtocolType is the only protocol type whose metadata the broker parses.
const consumerProtocolType = "consumer"

func allTopics(string) bool { return true }
func noTopics(string) bool  { return false }

// Subscriptions parses the members' metadata once and returns a function that
// reports whether any member subscribes to a topic. A malformed subscription
// matches every topic.
func (g *Group) Subscriptions() func(topic string) bool {
	all := map[string]bool{}
	if g.protocolType != consumerProtocolType {
		return noTopics
	}
	for _, m := range g.ordered {
		for _, p := range m.protocols {
			topics, ok := parseSubscription(p.Metadata)
			if !ok {
				return allTopics
			}
			for _, t := range topics {
				all[t] = true
			}
		}
	}
	return func(topic string) bool { return all[topic] }
}

// parseSubscription reads the topics at the start of a consumer's metadata:
//
//	version i16 | count i32 | count x (length i16, name)
func parseSubscription(metadata []byte) (topics []string, ok bool) {
	if len(metadata) < 6 {
		return nil, false
	}
	n := int32(binary.BigEndian.Uint32(metadata[2:]))
	rest := metadata[6:]
	for ; n > 0; n-- {
		if len(rest) < 2 {
			return nil, false
		}
		size := int(int16(binary.BigEndian.Uint16(rest)))
		if size < 0 || size > len(rest)-2 {
			return nil, false
		}
		topics = append(topics, string(rest[2:2+size]))
		rest = rest[2+size:]
	}
	return topics, true
}
