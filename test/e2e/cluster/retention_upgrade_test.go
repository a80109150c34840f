//go:build e2e

package cluster

import (
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const beforeTotalRetention = "0.8.0"

var totalRetention = newFormat{
	flags:   []string{"--total-retention=1GiB"},
	configs: map[string]string{"users": "shop", "prefix": "shop.", "total_retention": "1GiB"},
	lack:    "cannot read the tenant key total_retention",
	advice:  teamKeys.advice,
	refusal: "version 5, but this release reads version 4 (upgrade kaasd)",
}

func TestTotalRetentionWaitsForTheLastOldBroker(t *testing.T) {
	if harness.NewestRelease != beforeTotalRetention {
		soak.Only(t)
	}
	t.Parallel()
	u := prepareUpgrade(t, beforeTotalRetention, totalRetention)
	u.must(u.Grow(2))
	u.restart(u.current, u.Node(1))
	u.wantTenantRejected(u.format.lack)
	u.restart(u.released, u.Node(2))
	u.restart(u.current, u.Node(2))
	harness.Run(t, u.createTenant(u.format.flags[0]))
	u.stopAll()
	u.wantReleaseRefused()

	single := harness.RunSingleNode(t)
	harness.Run(t, harness.CommandLine(u.current, single.Address, "tenant create shop --admins= "+u.format.flags[0]))
	u.must(single.Stop())
	single.Binary = u.released
	if err := single.Start(); err == nil || !strings.Contains(err.Error(), `unsupported version "5"`) {
		t.Errorf("got %v, want the release to refuse the data directory", err)
	}
}
