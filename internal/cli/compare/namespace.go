package compare

import (
	"context"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
)

// InTwoNamespaces reports whether two connections to one cluster see different namespaces.
// They then share the brokers and the cluster ID, but no topic or group.
func InTwoNamespaces(ctx context.Context, a, b *client.Cluster) bool {
	first, second := tenantadmin.NamespaceOf(ctx, a), tenantadmin.NamespaceOf(ctx, b)
	return first != nil && second != nil && first.Name != second.Name
}
