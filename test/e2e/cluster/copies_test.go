//go:build e2e

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
)

// hasFastCommits reports whether the test or FAST_COMMITS=1 has given all brokers the setting.
func (s *scenario) hasFastCommits() bool { return slices.Contains(s.Flags, harness.FastCommitFlag) }

// awaitCopies waits until each of the brokers has committed more records through etcd.
func (s *scenario) awaitCopies(nodes ...*harness.Node) {
	s.t.Helper()
	before := map[*harness.Node]float64{}
	for _, n := range nodes {
		before[n] = s.copiedBytes(n)
	}
	s.eventually(func() error {
		for _, n := range nodes {
			if s.copiedBytes(n) == before[n] {
				return fmt.Errorf("broker %d makes no copies; fallbacks: %v", n.ID, s.fallbacks(n))
			}
		}
		return nil
	})
}

// probeOnlyInEtcd refuses a broker's uploads from now on, and returns the value of a record
// in probeTopic that it has acknowledged nevertheless.
func (s *scenario) probeOnlyInEtcd(n *harness.Node) string {
	s.t.Helper()
	p, value := s.probeOn(n), ""
	s.eventually(func() error {
		value = fmt.Sprint("only in etcd ", s.rand.Uint64())
		allowUploads := refuseRequests(isRecordUpload, n)
		err := p.produce(value, time.Second)
		if err != nil { // it got no copy, and waits for the bucket
			allowUploads()
			err = errors.Join(err, p.produce(tooLargeToCopy(value), harness.Timeout))
		}
		return err
	})
	return value
}

func (s *scenario) wantProbeRecord(value string) {
	s.t.Helper()
	if !slices.ContainsFunc(s.readTopic(probeTopic), func(r *kgo.Record) bool { return string(r.Value) == value }) {
		s.t.Fatalf("the acknowledged record %q is lost", value)
	}
}

func (s *scenario) copiedBytes(n *harness.Node) float64 {
	return harness.Metrics(s.t, n.HTTP)[harness.CopiedBytes]
}

// fallbacks returns a broker's count of batches without a copy, by reason.
func (s *scenario) fallbacks(n *harness.Node) map[string]float64 {
	counts := map[string]float64{}
	for series, value := range harness.Metrics(s.t, n.HTTP) {
		if label, ok := strings.CutPrefix(series, `kaasd_cluster_fast_commit_fallbacks_total{reason="`); ok && value > 0 {
			counts[strings.TrimSuffix(label, `"}`)] = value
		}
	}
	return counts
}

// awaitNoCopies waits until etcd holds no copies, also of dead brokers.
func (s *scenario) awaitNoCopies() {
	s.t.Helper()
	s.callEtcd(func(ctx context.Context, client *clientv3.Client) error {
		keys, err := client.Get(ctx, s.Prefix+"/fast/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err == nil && keys.Count > 0 {
			return fmt.Errorf("%d keys remain, such as %s", keys.Count, keys.Kvs[0].Key)
		}
		return err
	})
}
