package compare

import (
	"context"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
)

// InTwoNamespaces reports whether two connections to one cluster see different namespaces.
// They then share the brokers and the cluster ID, but no topic or group.
func InTwoNamespaces(ctx context.Context, a, b *client.Cluster) bool {
	first, second := onlyNamespace(ctx, a), onlyNamespace(ctx, b)
	return first != "" && second != "" && first != second
}

// onlyNamespace returns the name of the only tenant that c sees, if that has a namespace. An
// operator sees all tenants, so it never gets another name than a member does.
func onlyNamespace(ctx context.Context, c *client.Cluster) string {
	tenants, _ := tenantadmin.Load(ctx, c)
	if all := tenants.Sorted(); len(all) == 1 && all[0].Names != nil {
		return all[0].Name
	}
	return ""
}
