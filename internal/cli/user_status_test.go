package cli

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
)

// addProducer adds a user without a tenant, who may write to the topic orders.
func (b sharedBroker) addProducer(name string) sharedBroker {
	b.must("topic create orders --if-not-exists")
	b.must("acl add --user " + name + " --producer --topic orders")
	return b.addUser(name)
}

func TestUserWithoutTenantSeesOnlyItself(t *testing.T) {
	t.Parallel()
	for _, model := range []string{config.UserModel, config.KafkaModel} {
		policy := writeFile(t, "version: 1\npools: [{name: secret-pool, users: [alice, bob], fetch: 7MiB, mode: observe}]")
		b := startShared(t, func(c *broker.Config) { c.Quota.Model, c.Quota.PolicyFile = model, policy })
		b.createTenant("shop", "--produce 3MiB")
		alice, bob := b.addProducer("alice"), b.addProducer("bob")
		b.must("quota set --user alice produce=1KiB")
		b.must("quota set --user bob produce=5KiB --for 1h")
		alice.background("perf produce --topic orders --client-id cart --duration 10m")
		bob.background("perf produce --topic orders --client-id loader --duration 10m")

		awaitText(t, func() string { return bob.must("tenant describe") }, `^loader +bob .*throttled`, `5 KiB/s \(user\), until 2.*, then none`)
		awaitText(t, func() string { return alice.must("tenant describe") },
			`^user alice, on 1 broker$`,
			`^a produce quota of 1 KiB/s \(user\) +enforce$`, `^a pool's fetch limit of 7 MiB/s +observe$`,
			`^cart +alice .* throttled \S+ by a produce quota of 1 KiB/s`)
		for _, command := range []string{"tenant describe", "tenant describe -o json"} {
			alice.wantWithout(command, "bob", "loader", "of 5 KiB", ":5120,", "shop", "secret-pool", "admin")
		}
		b.want("tenant describe", "user admin, on", "name one of kaasd tenant list")
	}
}

// slowDisk is a file system whose syncs take 20 ms.
type slowDisk struct{ vfs.FS }

type slowFile struct{ vfs.File }

func (d slowDisk) OpenWrite(name string) (vfs.File, error) {
	f, err := d.FS.OpenWrite(name)
	return slowFile{f}, err
}

func (f slowFile) Sync() error {
	time.Sleep(20 * time.Millisecond)
	return f.File.Sync()
}

func TestSlowSyncsAreExplained(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) sharedBroker{
		"slow disk": func(t *testing.T) sharedBroker {
			return startShared(t, func(c *broker.Config) { c.Storage.FS = slowDisk{vfs.Memory()} })
		},
		"slow bucket": func(t *testing.T) sharedBroker {
			b := newSharedDir(t)
			node := brokertest.StartCluster(t, 1, initialized(t, b.dir), func(c *broker.Config) {
				link := &objecttest.Link{Bucket: c.Cluster.Bucket}
				link.SetSpeed(200_000)
				c.Cluster.Bucket = link
			}).Broker(1)
			b.address, b.http = node.SASL, node.HTTP
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const load = "perf produce --topic orders --client-id cart --batch-size 2KiB --rate 10MiB"
			remedy := map[string]string{"slow disk": "send without waiting, or several", "slow bucket": "send without waiting, in large batches"}[name]
			b := start(t)
			alice := b.addProducer("alice")
			alice.background(load + " --duration 10m")
			awaitText(t, func() string { return alice.must("tenant describe") }, `^cart +alice .* waiting \d+% for sync$`, remedy)
			awaitText(t, func() string { return alice.must(load + " --duration 600ms") }, `this client was waiting \d+% for sync$`, remedy)
			top := func() string {
				return mustRun(t, nil, "quota", "top", "--interval", "100ms", "--http", "http://"+b.http)
			}
			awaitText(t, top, `^produce +alice +cart .* \d+% sync `, remedy)
		})
	}
}

func TestFlushConfigsAreSaidToBeNoFaster(t *testing.T) {
	t.Parallel()
	withFlush := func(flush storage.Flush) string {
		return brokertest.Start(t, func(c *broker.Config) { c.Storage.Flush = flush }).Plain
	}
	for _, c := range []struct {
		name, address string
		want          bool
	}{
		{"always", withFlush(storage.FlushAlways), true},
		{"interval", withFlush(storage.FlushInterval), false},
		{"cluster", brokertest.StartCluster(t, 1).Broker(1).Plain, false},
	} {
		for _, command := range []string{
			"topic create t --config flush.messages=1000", "topic alter t --yes --config flush.ms=60000",
			"topic alter t --yes --delete-config flush.ms", "topic create u --config retention.ms=1d",
		} {
			code, _, stderr := run([]string{"KAASD_BOOTSTRAP_SERVER=" + c.address}, strings.Fields(command)...)
			want := c.want && strings.Contains(command, "--config flush")
			if got := strings.Contains(stderr, "does not make a topic faster"); got != want || code != 0 {
				t.Errorf("%s: %s: got exit %d and %q, want a note: %t", c.name, command, code, stderr, want)
			}
		}
	}
}
