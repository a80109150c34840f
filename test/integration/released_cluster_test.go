//go:build !nocluster

package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/provision"
	"kaasd/internal/storage/kv/etcd"
	"kaasd/internal/storage/object/s3"
	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"
)

const clusterCommands = `
health
quota set --user dave produce=1MiB --broker all
quota describe --broker all
quota export --broker all
cluster status --all
cluster unpin busy`

// TestReleasedClusterInterfaces records a release on etcd and MinIO, and runs the current
// code on in-memory stores.
func TestReleasedClusterInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "cluster", "0.2.0", func(t *testing.T, in *released.Interface) {
		b := &brokerProbe{commandProbe: newCommandProbe(t, in), dir: probeFiles(t, in.Release)}
		if in.Release == released.Current {
			b.startInMemory()
		} else {
			b.startOnServers()
		}
		b.prepare()
		b.runAll(clusterCommands)
		in.Repeat(b.round)
	})
}

// stores are a real etcd and bucket.
type stores struct{ harness.Cluster }

func runStores(t *testing.T) *stores {
	return &stores{harness.Cluster{Etcd: harness.RunEtcd(t, 1), MinIO: harness.RunMinIO(t), Prefix: "kaasd"}}
}

func (s *stores) brokerFlags(id int) []string {
	return append(s.StoreFlags(), fmt.Sprint("--node-id=", id), "--cluster-listen="+harness.FreeAddress())
}

// recover deletes all keys, and returns the output of "kaasd cluster recover".
func (s *stores) recover(p *program) []byte {
	_, err := s.Etcd.Members[0].Client.Delete(p.t.Context(), s.Prefix+"/", clientv3.WithPrefix())
	noErrors(p.t, err)
	return p.mustRun("", append([]string{"cluster", "recover", "-o", "json"}, s.StoreFlags()...)...)
}

func (b *brokerProbe) startOnServers() {
	s, single := runStores(b.t), b.start(nil)
	noErrors(b.t, single.Stop())
	args := append([]string{"cluster", "import", "-o", "json", "--data-dir", single.dataDir}, s.StoreFlags()...)
	b.in.AddJSON("kaasd cluster import", b.mustRun("", args...))
	b.in.AddJSON("kaasd cluster recover", s.recover(b.program))
	for id := range 2 {
		b.nodes = append(b.nodes, b.start(map[string]string{
			"credentials.file": filepath.Join(b.dir, "credentials.json"), "quota.policy.file": filepath.Join(b.dir, "policy.yaml"),
			"quota.model": "kafka", "quota.scope": "cluster", "http.enable.lifecycle": "true",
			"group.initial.rebalance.delay.ms": "0", "cluster.checkpoint.interval": "1s",
		}, s.brokerFlags(id+1)...))
	}
	time.Sleep(3 * time.Second) // for the handovers to the second broker
}

// startInMemory also notes what only real stores would show: the results of the commands
// that create a cluster, and the metrics of the stores' clients.
func (b *brokerProbe) startInMemory() {
	c := brokertest.StartCluster(b.t, 2, kafkaModel, noRebalanceDelay, func(c *broker.Config) {
		c.CredentialsFile, c.Quota.PolicyFile = filepath.Join(b.dir, "credentials.json"), filepath.Join(b.dir, "policy.yaml")
		c.Quota.Scope, c.HTTP.Lifecycle, c.Build.Version = config.ClusterScope, true, "current"
		c.Cluster.CheckpointInterval = time.Second
		withTempDataDir(b.t)(c)
	})
	for _, each := range c.Brokers() {
		b.nodes = append(b.nodes, &node{plain: each.Plain, sasl: each.SASL, http: each.HTTP})
	}
	for command, result := range map[string]any{"import": provision.Result{}, "recover": provision.Recovery{}} {
		document, err := json.Marshal(result)
		noErrors(b.t, err)
		b.in.AddJSON("kaasd cluster "+command, document)
	}

	// Both clients register their metrics before they fail to connect.
	canceled, cancel := context.WithCancel(b.t.Context())
	cancel()
	url, metrics := "http://"+closingListener(b.t), declaredMetrics{in: b.in}
	_, etcdErr := etcd.Connect(canceled, etcd.Options{Endpoints: []string{url}}, zap.NewNop(), metrics)
	_, s3Err := s3.Connect(canceled, s3.Options{Endpoint: url, CredentialsFile: filepath.Join(b.dir, "missing")}, zap.NewNop(), metrics)
	if etcdErr == nil || s3Err == nil {
		b.t.Fatalf("got the errors %v and %v, want two", etcdErr, s3Err)
	}
}

// declaredMetrics notes metrics as they are registered, before they have a series.
type declaredMetrics struct {
	prometheus.Registerer
	in *released.Interface
}

func (d declaredMetrics) MustRegister(collectors ...prometheus.Collector) {
	for _, c := range collectors {
		descriptions := make(chan *prometheus.Desc, 1)
		c.Describe(descriptions)
		text := []byte((<-descriptions).String())
		labels := matches(`variableLabels: \{(.*)\}\}`, text)[0]
		kind := matches(`(counter|gauge|histogram)`, bytes.ToLower(fmt.Appendf(nil, "%T", c)))[0]
		d.in.AddMetric(matches(`fqName: "(\w+)"`, text)[0], kind, strings.Split(labels, ","))
	}
}
