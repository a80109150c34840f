//go:build e2e

package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
)

// restartPause lets the clients settle between two brokers.
const restartPause = 3 * time.Second

// disruption ends some brokers in turn. Each starts again if it has exited.
type disruption struct {
	name    string
	brokers int
	end     func(*harness.Process) error
}

// BenchmarkRollingRestart reports each library's longest acknowledgement in one rolling restart of
// three brokers, and its failed writes. A client has its default settings, six partitions and six
// records a second.
func BenchmarkRollingRestart(b *testing.B) {
	stores := runModeledStores(b)
	reportMedians(b, func() figures {
		f := figures{}
		options := numbered.Options{Partitions: 6, Rate: 6}
		cleanStops := disruption{brokers: 3, end: (*harness.Process).Stop}
		restartKaasd(b, stores.newCluster(b), cleanStops, options, f)
		restartKafka(b, cleanStops, options, f)
		return f
	})
}

func (f figures) addRestart(name string, report numbered.Report, start time.Time) {
	f[name+"-s"] = report.Longest(start).Seconds()
	f[name+"-failed"] = float64(report.Sent - len(report.Acked))
}

func restartKaasd(b *testing.B, c *harness.Cluster, d disruption, o numbered.Options, f figures) {
	defer c.Close()
	harness.Must(b, c.Grow(3))
	o.Servers = c.Addresses()
	fleet := numbered.StartFleet(b, numbered.Libraries, o, func(topic string) {
		harness.CreateTopic(b, o.Servers, topic, int32(o.Partitions), nil)
	})
	start := restartInTurn(b, fleet, d.brokers, func(i int) {
		harness.Must(b, d.end(c.Nodes[i].Process))
		harness.Must(b, c.Start())
	})
	for _, client := range fleet {
		f.addRestart(client.Library, client.Report(b), start)
	}
}

// restartInTurn returns when the first restart began. It ends the clients.
func restartInTurn(b *testing.B, fleet numbered.Fleet, restarts int, restart func(broker int)) time.Time {
	time.Sleep(2 * restartPause) // the first connections and uploads are not measured
	start := time.Now()
	for i := range restarts {
		restart(i)
		time.Sleep(restartPause)
	}
	fleet.StopProducing(b)
	for _, c := range fleet {
		c.Kill()
	}
	return start
}

// restartKafka keeps the controller and the groups on a fourth node, which has no other partitions
// and stays up. Each broker is back in all ISRs before the next one stops.
func restartKafka(b *testing.B, d disruption, o numbered.Options, f figures) {
	controller := harness.RunKafka(b, harness.ServerJVM)
	defer controller.Kill()
	client, err := kgo.NewClient(kgo.SeedBrokers(controller.Address))
	harness.Must(b, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	harness.Eventually(b, func() error { return admin.FindGroupCoordinators(b.Context(), "any").Error() }) // creates their topic
	var brokers []*harness.Kafka
	for id := 2; id <= 4; id++ {
		k := controller.AddBroker(b, harness.ServerJVM, id)
		defer func() { k.Kill() }()
		brokers = append(brokers, k)
		o.Servers = append(o.Servers, k.Address)
	}
	fleet := numbered.StartFleet(b, numbered.Libraries, o, func(topic string) {
		harness.Eventually(b, func() error { return createOnKafkaBrokers(b, client, topic, o.Partitions) })
	})
	start := restartInTurn(b, fleet, d.brokers, func(i int) {
		_ = d.end(brokers[i].Process) // the JVM exits with 143
		if !brokers[i].Exited() {
			return
		}
		harness.Must(b, brokers[i].Start())
		harness.Eventually(b, func() error { return wantFullISRs(b, client) })
	})
	for _, c := range fleet {
		f.addRestart("kafka-"+c.Library, c.Report(b), start)
	}
}

func createOnKafkaBrokers(b *testing.B, client *kgo.Client, name string, partitions int) error {
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}},
	}
	for p := range int32(partitions) {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{2 + p%3, 2 + (p+1)%3, 2 + (p+2)%3}}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	req := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: 60_000}
	resp, err := req.RequestWith(b.Context(), client)
	if err == nil && resp.Topics[0].ErrorCode != 0 {
		return fmt.Errorf("create %s: error code %d", name, resp.Topics[0].ErrorCode)
	}
	return err
}

func wantFullISRs(b *testing.B, client *kgo.Client) error {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(b.Context(), client.Broker(1))
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				return errors.New("a replica is out of sync")
			}
		}
	}
	return nil
}
