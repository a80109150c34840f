package tenantadmin

import (
	"context"
	"encoding/json"

	"kaasd/internal/cli/client"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// FileStatus returns the state of one broker's tenant file. It is empty without such a file,
// and for a member.
func FileStatus(ctx context.Context, c *client.Cluster) (s tenantfile.Status, err error) {
	err = decodeConfig(ctx, c, tenantfile.StatusConfig, &s)
	return s, err
}

// FileDifferences compares a tenant with one broker's tenant file. It returns nil unless that
// declares the tenant.
func FileDifferences(ctx context.Context, c *client.Cluster, tenant string) (d []tenantfile.Difference, err error) {
	err = decodeConfig(ctx, c, stored.ConfigName(tenant, tenantfile.DifferencesKey), &d)
	return d, err
}

func decodeConfig(ctx context.Context, c *client.Cluster, name string, into any) error {
	text, err := c.ClusterConfig(ctx, name)
	if err != nil || text == nil {
		return err
	}
	return json.Unmarshal([]byte(*text), into)
}
