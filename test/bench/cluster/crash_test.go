//go:build e2e

package cluster

import (
	"testing"
	"time"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
)

// downtime outlasts kaasd's lease and Kafka's session, so that no restart shortens a failover.
const downtime = 12 * time.Second

// BenchmarkCrash is BenchmarkRollingRestart with other faults. "killed" sends SIGKILL to each broker in
// turn. "lost" suspends one for good, so that it neither responds nor closes a connection. Unlike
// a lost machine, it still completes TCP handshakes.
//
// A successor reads the summaries of up to 2,400 WAL objects. With a WAL of that length
// and 1,000 partitions, all partitions acknowledged again 1.1 to 1.9 s after a kill. That is the range of
// make bench-model ARGS='-run Workloads/kill -seed N' for the seeds 1 to 3, in virtual time, with a
// prerelease of 0.9.0.
func BenchmarkCrash(b *testing.B) {
	options := numbered.Options{Partitions: 6, Rate: 6}
	for _, d := range []disruption{
		{name: "killed", brokers: 3, end: staysDown((*harness.Process).Kill)},
		{name: "lost", brokers: 1, end: staysDown((*harness.Process).Pause)},
	} {
		b.Run(d.name+"/kaasd", func(b *testing.B) {
			stores := runModeledStores(b)
			reportMedians(b, func() figures {
				f := figures{}
				restartKaasd(b, stores.newCluster(b), d, options, f)
				return f
			})
		})
		b.Run(d.name+"/kafka", func(b *testing.B) {
			reportMedians(b, func() figures {
				f := figures{}
				restartKafka(b, d, options, f)
				return f
			})
		})
	}
}

func staysDown(signal func(*harness.Process)) func(*harness.Process) error {
	return func(p *harness.Process) error {
		time.Sleep(time.Second) // the records in flight were then sent after the measurement began
		signal(p)
		time.Sleep(downtime)
		return nil
	}
}
