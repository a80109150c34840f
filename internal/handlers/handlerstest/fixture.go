package handlerstest

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth"
	"kaasd/internal/cluster"
	"kaasd/internal/credstore"
	"kaasd/internal/group"
	"kaasd/internal/handlers"
	"kaasd/internal/handlers/request"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota/model"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
	"kaasd/internal/txn/local"
)

// Fixture is a Handlers with real dependencies, in memory and without sockets. It starts
// no background tasks, so it works under synctest and in benchmarks.
type Fixture struct {
	*handlers.Handlers
	T           testing.TB
	Store       *segment.Store
	Coordinator *group.Coordinator
	Registry    *prometheus.Registry
	Lines       *observer.ObservedLogs
	Users       *credstore.Snapshot
	Closed      []func(server.Session) bool // arguments of CloseSessions
	Journal     journal                     // used by the kafka quota model
}

// Setup holds the options of a fixture.
type Setup struct {
	request.Options
	Windows      *model.Windows // nil selects the user quota model
	Authorizer   auth.Authorizer
	SuperUsers   string // enables ACLs if set
	Properties   map[string]string
	Credentials  string
	Flush        storage.Flush
	FS           vfs.FS        // holds the data directory
	CommitDelay  time.Duration // of partition logs; use with synctest
	InitialDelay time.Duration // group.initial.rebalance.delay.ms
	Tenants      *tenant.Ledger
	WrapMetadata func(storage.Log) storage.Log
	WrapGroups   func(storage.Log) storage.Log
}

// NewFixture returns a single node without topics, users or ACLs, unless opts change that.
func NewFixture(t testing.TB, opts ...func(*Setup)) *Fixture {
	t.Helper()
	s := Setup{Options: request.DefaultOptions(), Authorizer: auth.AllowAll{}, Credentials: `{"users":[]}`,
		Flush: storage.FlushInterval, FS: vfs.Memory()}
	s.SASL.SaltKey = []byte("0123456789abcdef")
	s.Mechanisms = []string{auth.ScramSHA512, auth.ScramSHA256, auth.Plain}
	for _, c := range opts {
		c(&s)
	}
	r := &Fixture{T: t, Registry: prometheus.NewRegistry()}
	core, lines := observer.New(zap.DebugLevel)
	log := zap.New(core)
	r.Lines = lines
	users, _, err := credstore.Parse([]byte(s.Credentials))
	if err != nil {
		t.Fatal(err)
	}
	r.Users = users
	meta := r.open(s, log)
	if s.SuperUsers != "" {
		s.Authorizer = followACLs(t, s.SuperUsers, meta)
	}
	var logs storage.Store = r.Store
	if s.CommitDelay > 0 {
		logs = storagetest.NewFaultyStore(logs, storagetest.Fault{Delay: s.CommitDelay})
	}
	r.Handlers = handlers.New(s.Options, request.Dependencies{
		Cluster: cluster.NewSingleNode("cluster-of-the-test-xx", 1, r.Store.Epoch()), DiskSpace: r.Store.Disk,
		Partitions: partition.Open(logs, meta, s.Tenants, log, r.Registry), ProducerIDs: txn.NewProducerIDs(meta),
		Metadata: meta, Groups: r.openGroups(s, meta, log), Authorizer: s.Authorizer, Secrets: testSecrets{r, meta},
		Quotas:        r.newQuotas(s, log),
		Tenants:       s.Tenants,
		Credentials:   func() *credstore.Snapshot { return r.Users },
		CloseSessions: func(match func(server.Session) bool) { r.Closed = append(r.Closed, match) },
	}, log, r.Registry)
	r.openTransactions(s, log)
	return r
}

func (r *Fixture) openTransactions(s Setup, log *zap.Logger) {
	r.T.Helper()
	o := txn.DefaultOptions()
	o.Participants, o.NewProducerID = local.Participants{Partitions: r.Partitions, Groups: func(string) local.Groups { return r.Coordinator }}, r.ProducerIDs.Next
	txnLog, err := r.Store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(s.Flush))
	if err == nil {
		r.Transactions = txn.NewShards(1, o, log)
		err = r.Transactions.Load(r.T.Context(), 0, txnLog)
	}
	if err != nil {
		r.T.Fatal(err)
	}
}

// open opens the store and the metadata.
func (r *Fixture) open(s Setup, log *zap.Logger) *metadata.Store {
	r.T.Helper()
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.NodeID, o.DiskReserve = s.FS, "/data", 1, 0
	store, err := segment.Open(o, log, r.Registry)
	if err != nil {
		r.T.Fatal(err)
	}
	r.Store = store
	metaLog, err := store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	if err != nil {
		r.T.Fatal(err)
	}
	if s.WrapMetadata != nil {
		metaLog = s.WrapMetadata(metaLog)
	}
	mo := metadata.Options{RepeatPlans: true, NodeID: 1, Properties: s.Properties, Flush: s.Flush, FlushInterval: time.Second}
	mo.Described = []*metadata.Property{{Name: "node.id", Type: metadata.Int, Default: "1"}}
	meta, err := metadata.Open(r.T.Context(), metaLog, mo, log, r.Registry)
	if err != nil {
		r.T.Fatal(err)
	}
	return meta
}

func (r *Fixture) openGroups(s Setup, meta *metadata.Store, log *zap.Logger) *group.Shards {
	r.T.Helper()
	o := group.DefaultOptions()
	o.Metadata = meta.Image
	o.Classic.InitialDelay = s.InitialDelay
	groupLog, err := r.Store.Open(group.LogPartition, group.LogID, group.LogConfig(s.Flush))
	if err != nil {
		r.T.Fatal(err)
	}
	if s.WrapGroups != nil {
		groupLog = s.WrapGroups(groupLog)
	}
	groups := group.NewShards(1, o, log)
	if err := groups.Load(r.T.Context(), 0, groupLog); err != nil {
		r.T.Fatal(err)
	}
	r.Coordinator = groups.Loaded()[0]
	return groups
}

// Stop closes the store, so that another fixture can open its directory.
func (r *Fixture) Stop() {
	r.T.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := r.Store.Run(ctx); err != nil {
		r.T.Fatal(err)
	}
}

// The listeners to connect to, without and with SASL.
var (
	PlainListener = server.Listener{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:9092", Host: "inside", Port: 9092}
	SASLListener  = server.Listener{Name: "OUTSIDE", Protocol: server.SASLPlaintext, Address: "127.0.0.1:9095", Host: "outside", Port: 19095}
)

// Topic creates a topic. configs alternates between names and values.
func (r *Fixture) Topic(name string, partitions int32, configs ...string) *metadata.Topic {
	r.T.Helper()
	c := metadata.TopicCreated{Name: name, ID: NewTopicID(), Partitions: partitions, Configs: map[string]string{}}
	for i := 0; i < len(configs); i += 2 {
		c.Configs[configs[i]] = configs[i+1]
	}
	m := r.Commit(c)
	t, _ := m.Topic(name)
	return t
}

// Commit changes the metadata.
func (r *Fixture) Commit(changes ...metadata.Change) *metadata.Image {
	r.T.Helper()
	m, err := r.Metadata.Commit(r.T.Context(), changes...)
	if err != nil {
		r.T.Fatal(err)
	}
	return m
}

// WithProperties sets the broker's static configs.
func WithProperties(properties map[string]string) func(*Setup) {
	return func(s *Setup) { s.Properties = properties }
}
