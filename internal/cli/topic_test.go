package cli

import (
	"path/filepath"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/cli/exit"
)

func TestTopicConfigsHaveUnits(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t --config retention.bytes=1GiB --config segment.ms=3600000")
	b.want("topic describe t", `cleanup\.policy +delete +default\n`, `retention\.bytes +1073741824 \(1 ?GiB\) +topic\n`,
		`retention\.ms +604800000 \(7d\) +default\n`, `segment\.ms +3600000 \(1h\) +topic\n`)
	b.want("topic describe t -o json", `"configs":\[\{"key":"retention.bytes","value":"1073741824","source":"topic"\},\{"key":"segment.ms"`,
		`"retention":\[.*\{"key":"retention.ms","value":"604800000","source":"default"\}\]`)
	b.want("topic alter t --config retention.ms=1d --config retention.bytes=-1 --yes", `\(7d\) +86400000 \(1d\)`, `-1 \(unlimited\)`)
	b.want("topic alter t --config retention.ms=24h", "already has these values")
	b.wantError("topic create u --config retention.ms=1GiB", exit.Usage, `retention.ms: "1GiB" is not a duration`)
}

func TestAlterSaysWhatHappensToTheRecords(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t --partitions 1")
	b.wantWithout("topic alter t --partitions 2 --config retention.ms=1 --dry-run", "note")
	b.produceAged("t", 0, 72*time.Hour, 48*time.Hour, time.Hour)
	for flags, want := range map[string]string{
		"--partitions 2":                  "most keys get another one",
		"--config retention.ms=1d":        "will delete up to 2 records that are older than 1d",
		"--config retention.ms=3600":      `up to 3 records that are older than 3\.6s`,
		"--config retention.bytes=100":    `will delete up to 1\d\d B`,
		"--config cleanup.policy=compact": "all records but the last of each key",
	} {
		b.want("topic alter t --dry-run "+flags, want)
	}
	b.wantWithout("topic alter t --dry-run --config retention.ms=4d --config retention.bytes=1MiB", "note")
	b.must("topic alter t --yes --config cleanup.policy=compact --config min.compaction.lag.ms=1w")
	b.wantWithout("topic alter t --yes --config retention.ms=1d", "note")
	b.want("topic alter t --dry-run --config cleanup.policy=delete", "will delete up to 2 records")
}

func TestDescribeShowsSizeAndOwner(t *testing.T) {
	t.Parallel()
	files := sharedBroker{t: t, dir: t.TempDir()}
	files.writeFile("policy.yaml", "version: 1\npools:\n  - name: logs\n    users: [logger]\n    topics: [logs.*]\n    max_storage: 1GiB\n")
	b := startShared(t, func(c *broker.Config) { c.Quota.PolicyFile = filepath.Join(files.dir, "policy.yaml") })
	ann, bob, shop := b.addUser("ann"), b.addUser("bob"), b.createTenant("shop", "")
	b.must("acl add --user ann --user bob --full-access t")
	ann.must("topic create t --partitions 2")
	ann.must("topic produce t --partition 1")
	b.must("topic create logs.app shop.orders")

	b.want("topic describe t", `^topic t: 2 partitions, 74 B, owned by user ann\n`, `\n0 .* 0 B\n1 .* 74 B\n`)
	b.want("topic describe t -o json", `"owner":\{"type":"user","name":"ann"\},"size_bytes":74,`)
	b.want("topic describe logs.app", "owned by pool logs")
	shop.want("topic describe shop.orders", "owned by tenant shop")
	ann.want("topic describe t", `^topic t: 2 partitions, owned by user ann\n`, "requires Describe on the cluster")
	bob.want("topic describe t -o json", `"owner":null,"size_bytes":null,`)
	b.wantWithout("topic describe t --all-configs", "kaasd.owner")
}
