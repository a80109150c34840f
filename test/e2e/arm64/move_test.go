//go:build e2e && linux && amd64

package arm64

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
	"kaasd/test/stress/workload"
)

var codecs = []kgo.CompressionCodec{
	kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
}

// node is a single node whose binary changes.
type node struct {
	*harness.Broker
	t     *testing.T
	ctx   context.Context
	admin *kadm.Client
}

// state is what one process stores. Its topic, group, transactional ID and user have one name.
type state struct {
	name       string
	quota      float64
	values     []string
	transactor *kgo.Client // has a transaction open until the first check
}

// Each process stores state of its own, and checks that of all earlier ones. The fault tests'
// workload runs throughout.
func TestDataDirectoryMovesBetweenArchitectures(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	amd64, arm64 := harness.Binary(t), buildForARM(t)
	n := &node{t: t}
	n.Broker = harness.RunWithUsers(t, 0, []string{harness.Operator},
		"--quota-model=kafka", "--super-users=User:ANONYMOUS", "--sasl-enabled-mechanisms=PLAIN,SCRAM-SHA-512", "--log-cleaner-backoff-ms=1000")
	n.admin = kadm.NewClient(n.connect())
	load := workload.Start(t, []string{n.Address})

	var states []*state
	for i, move := range []struct{ toARM, kill bool }{{true, false}, {false, false}, {true, true}, {false, true}} {
		ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
		defer cancel()
		n.ctx = ctx
		states = append(states, n.store(i))
		if move.kill {
			n.Kill()
		} else {
			harness.Must(t, n.Stop())
		}
		n.Binary, n.Launcher = amd64, nil
		if move.toARM {
			n.Binary, n.Launcher = arm64, []string{emulator}
		}
		t.Logf("move: %+v", move)
		harness.Must(t, n.Start())
		load.AwaitProgress(t)
		for _, s := range states {
			n.checkRecords(s)
			n.checkUser(s)
		}
	}
	load.Finish(t)
	load.Verify(t)
}

func (n *node) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(n.Address), kgo.DisableClientMetrics()}, options...)...)
	harness.Must(n.t, err)
	n.t.Cleanup(client.Close)
	return client
}

func (n *node) store(generation int) *state {
	t := n.t
	s := &state{name: fmt.Sprint("generation-", generation), quota: 1234567 + float64(generation)}
	harness.CreateTopic(t, []string{n.Address}, s.name, 1, nil)
	write := func(client *kgo.Client) {
		value := strings.Repeat(fmt.Sprint(s.name, " record ", len(s.values)), 100)
		harness.Must(t, client.ProduceSync(n.ctx, &kgo.Record{Topic: s.name, Value: []byte(value)}).FirstErr())
		s.values = append(s.values, value)
	}
	for _, codec := range codecs {
		write(n.connect(kgo.ProducerBatchCompression(codec)))
	}
	s.transactor = n.connect(kgo.TransactionalID(s.name), kgo.TransactionTimeout(harness.Timeout))
	harness.Must(t, s.transactor.BeginTransaction())
	write(s.transactor)

	var offsets kadm.Offsets
	offsets.AddOffset(s.name, 0, int64(len(codecs)), -1)
	harness.Must(t, n.admin.CommitAllOffsets(n.ctx, s.name, offsets))

	users, err := n.admin.AlterUserSCRAMs(n.ctx, nil, []kadm.UpsertSCRAM{
		{User: s.name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: harness.Password},
	})
	harness.Must(t, err)
	harness.Must(t, users.Error())
	quotas, err := n.admin.AlterClientQuotas(n.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &s.name}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: s.quota}},
	}})
	harness.Must(t, err)
	harness.Must(t, quotas[0].Err)
	return s
}

func (n *node) checkRecords(s *state) {
	t := n.t
	if s.transactor != nil {
		stable, err := n.admin.ListCommittedOffsets(n.ctx, s.name)
		harness.Must(t, err)
		if got := stable[s.name][0].Offset; got != int64(len(codecs)) {
			t.Errorf("%s: got the last stable offset %d, want %d, where the open transaction begins", s.name, got, len(codecs))
		}
		harness.Must(t, s.transactor.EndTransaction(n.ctx, kgo.TryCommit))
		s.transactor = nil
	}

	consumer := n.connect(kgo.ConsumeTopics(s.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var values []string
	for len(values) < len(s.values) {
		fetches := consumer.PollFetches(n.ctx)
		harness.Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if diff := cmp.Diff(s.values, values); diff != "" {
		t.Errorf("%s: records (-want +got):\n%s", s.name, diff)
	}

	offsets, err := n.admin.FetchOffsets(n.ctx, s.name)
	harness.Must(t, err)
	if got := offsets[s.name][0].At; got != int64(len(codecs)) {
		t.Errorf("%s: got the committed offset %d, want %d", s.name, got, len(codecs))
	}
}

func (n *node) checkUser(s *state) {
	t := n.t
	login := scram.Auth{User: s.name, Pass: harness.Password}.AsSha512Mechanism()
	if err := n.connect(kgo.SeedBrokers(n.LoginAddress), kgo.SASL(login)).Ping(n.ctx); err != nil {
		t.Errorf("log in as %s: %v", s.name, err)
	}
	quotas, err := n.admin.DescribeClientQuotas(n.ctx, true, []kadm.DescribeClientQuotaComponent{{Type: "user", MatchName: &s.name}})
	if err != nil || len(quotas) != 1 || quotas[0].Values[0].Value != s.quota {
		t.Errorf("%s: got the quotas %v and error %v, want %v", s.name, quotas, err, s.quota)
	}
}
