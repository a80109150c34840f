package groupapi

import (
	"kaasd/internal/handlers/request"
	"kaasd/internal/tenant/namespace"
)

// embeddedNames returns the namespace that applies to the metadata of a classic group. That of
// other protocols, such as Connect's, is opaque.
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
