package tenantadmin

import (
	"context"
	"encoding/json"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// FileStatus returns the state of one broker's tenant file. It is empty without such a file,
// and for a member.
func FileStatus(ctx context.Context, c *client.Cluster) (s tenantfile.Status, err error) {
	text, err := c.ClusterConfig(ctx, tenantfile.StatusConfig)
	if err == nil && text != nil {
		err = json.Unmarshal([]byte(*text), &s)
	}
	return s, err
}

// FileComparison compares a tenant with its entry in the tenant file.
type FileComparison struct {
	Differences []tenantfile.Difference
	Kept        []string // the stored keys that stay although the entry omits them
}

// CompareWithFile returns a comparison for each of the tenants that one broker's file declares.
func CompareWithFile(ctx context.Context, c *client.Cluster, tenants ...string) (map[string]*FileComparison, error) {
	var names []string
	for _, tenant := range tenants {
		names = append(names, stored.ConfigName(tenant, tenantfile.DifferencesKey))
	}
	configs, err := c.ClusterConfigs(ctx, names...)
	if err != nil {
		return nil, err
	}
	all := map[string]*FileComparison{}
	for i, name := range names {
		if configs[name] == nil {
			continue
		}
		f := &FileComparison{}
		if err := json.Unmarshal([]byte(*configs[name]), &f.Differences); err != nil {
			return nil, err
		}
		for _, d := range f.Differences {
			if d.Kept {
				f.Kept = append(f.Kept, d.Key)
			}
		}
		f.Differences = slices.DeleteFunc(f.Differences, func(d tenantfile.Difference) bool { return d.Kept })
		all[tenants[i]] = f
	}
	return all, nil
}
