package config

import (
	"fmt"

	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// noTotalRetention is spelled like no limit in log.retention.bytes.
const noTotalRetention = "-1"

func totalRetentionSetting() Setting {
	field := func(c *Config) *int64 { return &c.Storage.TotalRetention }
	return newSetting(stored.TotalRetentionSetting, TypeSize, field, parseTotalRetention, formatTotalRetention).
		help("size to keep of all topics together, on a single node without stored tenants; at least 16MiB, or -1 for no total")
}

func parseTotalRetention(text string) (int64, error) {
	if text == noTotalRetention {
		return 0, nil
	}
	total, err := tenant.ParseSize(text)
	if err != nil || total < stored.MinTotalRetention {
		return 0, fmt.Errorf("%q is not a size between 16MiB and 1048576TiB, or -1 for no total", text)
	}
	return total, nil
}

func formatTotalRetention(total int64) string {
	if total == 0 {
		return noTotalRetention
	}
	return formatSize(total)
}

func (c Broker) validateTotalRetention(v *validator) {
	if c.Storage.TotalRetention == 0 {
		return
	}
	const conflict = stored.TotalRetentionSetting + ": conflicts with %s (remove it, and give each tenant a total_retention)"
	v.require(!c.Cluster.Enabled(), conflict, "cluster mode")
	v.require(c.TenantsFile == "", conflict, "tenants.file")
}
