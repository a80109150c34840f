package compare

import (
	"context"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
)

// InTwoNamespaces reports whether two connections to one cluster see different namespaces.
// They then share the brokers and the cluster ID, but no topic or group.
func InTwoNamespaces(ctx context.Context, a, b *client.Cluster) bool {
	first, second := OnlyNamespace(ctx, a), OnlyNamespace(ctx, b)
	return first != nil && second != nil && first.Name != second.Name
}

// OnlyNamespace returns the only tenant that c sees, if that has a namespace. An
// operator sees all tenants, so it never gets another one than a member does.
func OnlyNamespace(ctx context.Context, c *client.Cluster) *stored.Tenant {
	tenants, _ := tenantadmin.Load(ctx, c)
	if all := tenants.Sorted(); len(all) == 1 && all[0].Names != nil {
		return all[0]
	}
	return nil
}
