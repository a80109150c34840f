package message

import "kaasd/internal/codec"

// configNameKind returns what the name of a config resource is.
func configNameKind(resourceType int8) codec.NameKind {
	const topic, group = 2, 32
	switch resourceType {
	case topic:
		return codec.TopicName
	case group:
		return codec.ID
	}
	return codec.Verbatim
}
