package groupapi

import (
	"kaasd/internal/handlers/request"
	"kaasd/internal/tenant/namespace"
)

// embeddedNames returns the namespace that translates the topic names in the subscriptions and
// assignments of a classic group. It is nil for protocols other than the consumer's, such as
// Connect's, whose metadata the broker does not parse.
func embeddedNames(c *request.Call, protocolType string) *namespace.Namespace {
	if protocolType != namespace.ConsumerProtocol {
		return nil
	}
	if c.Names.HasImports() {
		// Nothing else authorizes these names, and a consumer group would assign a topic that exists.
		return c.Names.Embedding(c.MayDescribeTopic)
	}
	return c.Names
}
