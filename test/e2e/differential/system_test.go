//go:build e2e

package differential

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// commonSettings make background work frequent, and put timeouts beyond the end of a test.
var commonSettings = []string{
	"allow.everyone.if.no.acl.found=true",
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"auto.create.topics.enable=false",
	"group.consumer.assignment.interval.ms=0",
	"group.consumer.max.session.timeout.ms=1800000",
	"group.consumer.session.timeout.ms=1800000",
	"group.initial.rebalance.delay.ms=0",
	"group.share.assignment.interval.ms=0",
	"group.share.max.session.timeout.ms=1800000",
	"group.share.session.timeout.ms=1800000",
	"group.streams.assignment.interval.ms=0",
	"group.streams.initial.rebalance.delay.ms=0",
	"group.streams.max.session.timeout.ms=1800000",
	"group.streams.session.timeout.ms=1800000",
	"log.cleaner.backoff.ms=200",
	"log.cleaner.dedupe.buffer.size=2097152",
	"log.retention.check.interval.ms=200",
	"offsets.retention.check.interval.ms=200",
	"producer.id.expiration.ms=2000000000", // Kafka counts from the timestamps of the records
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
	"transaction.max.timeout.ms=1800000",
}

// kafkaSettings make Kafka start and respond sooner.
var kafkaSettings = []string{
	"broker.heartbeat.interval.ms=250",
	"controller.quorum.append.linger.ms=0",
	"group.consumer.assignor.offload.enable=false",
	"group.coordinator.append.linger.ms=0",
	"group.share.assignor.offload.enable=false",
	"group.streams.assignor.offload.enable=false",
	"log.flush.start.offset.checkpoint.interval.ms=500",
	"log.index.size.max.bytes=65536",
	"log.initial.task.delay.ms=0",
	"num.io.threads=4",
	"num.network.threads=1",
	"offsets.topic.num.partitions=2",
	"share.coordinator.append.linger.ms=0",
	"share.coordinator.state.topic.num.partitions=2",
	"transaction.state.log.num.partitions=2",
}

// A system is Apache Kafka, a single kaasd node, a kaasd cluster, or a namespace on one of those.
type system struct {
	name      string
	addresses []string
	stop      func(kill bool) error
	start     func(settings ...string) error // the settings last until the next stop
	barrier   barrier

	tenant   tenant
	neighbor *system // another namespace on the same brokers
}

func (sys *system) isCluster() bool { return len(sys.addresses) > 1 }

func runKafka(t *testing.T) *system {
	jvm := slices.Concat(harness.QuickJVM, []string{"-Xms256m"})
	k := harness.RunKafka(t, jvm, slices.Concat(commonSettings, kafkaSettings)...)
	stop := func(kill bool) error {
		if !kill {
			_ = k.Stop() // the JVM's exit status after SIGTERM is 143
			return nil
		}
		defer k.Kill()
		return awaitStartOffsetCheckpoint(k)
	}
	return prepare(t, &system{name: "Kafka", addresses: []string{k.Address}, stop: stop, start: k.Start})
}

// awaitStartOffsetCheckpoint waits until Kafka has saved the current log start offsets.
// Before that, a kill would undo DeleteRecords.
func awaitStartOffsetCheckpoint(k *harness.Kafka) error {
	written := map[time.Time]bool{}
	return k.WaitUntil(func() bool {
		if info, err := os.Stat(filepath.Join(k.DataDir, "log-start-offset-checkpoint")); err == nil {
			written[info.ModTime()] = true
		}
		return len(written) > 2 // the second version may have been collected earlier
	})
}

func runSingleNode(t *testing.T) *system {
	return kaasdSystem(t, "single node", "", harness.RunSingleNode(t, kaasdFlags(commonSettings)...))
}

const (
	clusterSize   = 3
	clusterShards = "--cluster-shards=4"
)

func runCluster(t *testing.T) *system {
	flags := append(kaasdFlags(commonSettings), clusterShards)
	return kaasdSystem(t, "cluster", "", harness.RunWithUsers(t, clusterSize, nil, flags...).All()...)
}

func kaasdFlags(settings []string) []string {
	flags := []string{"--quota-model=kafka"}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		flags = append(flags, "--"+strings.ReplaceAll(key, ".", "-")+"="+value)
	}
	return flags
}

func kaasdSystem(t *testing.T, name string, n tenant, brokers ...*harness.Broker) *system {
	sys := &system{name: name, tenant: n}
	for _, b := range brokers {
		sys.addresses = append(sys.addresses, cmp.Or(b.LoginAddress, b.Address))
	}
	sys.stop = func(kill bool) error {
		return concurrently(brokers, func(b *harness.Broker) error {
			if kill {
				b.Kill()
				return nil
			}
			return b.Stop()
		})
	}
	flags := brokers[0].Flags
	sys.start = func(settings ...string) error {
		return concurrently(brokers, func(b *harness.Broker) error {
			b.Flags = slices.Concat(flags, kaasdFlags(settings))
			return b.Start()
		})
	}
	return prepare(t, sys)
}

// prepare allows everything from ownerHost, and creates the topic of the anchor offsets.
func prepare(t *testing.T, sys *system) *system {
	s := newSession(sys, "")
	defer s.client.close()
	s.try(func() {
		acls := &kmsg.CreateACLsRequest{Version: 3}
		for _, resource := range aclResources {
			acls.Creations = append(acls.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: resource, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:*", Host: ownerHost, Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
		acls.Creations = append(acls.Creations, anchorRight)
		if !s.inNamespace() {
			acls.Creations = append(acls.Creations, clusterRights()...)
		}
		s.must(anyBroker, acls)
		s.must(anyBroker, createTopicRequest(anchorTopic, 1))
		s.awaitMetadata()
	})
	harness.Must(t, s.err)
	return sys
}

// clusterRights allows everything on the cluster, except the two operations with which Kafka would
// let guestHost delete any topic and ask for its epochs. No member of a namespace has such rights.
func clusterRights() []kmsg.CreateACLsRequestCreation {
	return []kmsg.CreateACLsRequestCreation{
		clusterACL("*", kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow),
		clusterACL(guestHost, kmsg.ACLOperationDelete, kmsg.ACLPermissionTypeDeny),
		clusterACL(guestHost, kmsg.ACLOperationClusterAction, kmsg.ACLPermissionTypeDeny),
	}
}

// anchorRight lets guestHost be an idempotent producer also in a namespace, where that needs
// the permission to write to some topic.
var anchorRight = kmsg.CreateACLsRequestCreation{
	ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: anchorTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
	Principal: everyone, Host: guestHost, Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow,
}

func clusterACL(host string, op kmsg.ACLOperation, permission kmsg.ACLPermissionType) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:*", Host: host, Operation: op, PermissionType: permission,
	}
}

func concurrently[T any](items []T, f func(T) error) error {
	var g errgroup.Group
	for _, item := range items {
		g.Go(func() error { return f(item) })
	}
	return g.Wait()
}
