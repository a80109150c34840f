package handlers

import (
	"context"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth"
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/credstore"
	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota"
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

// fixture is a Handlers with real dependencies, in memory and without sockets. It starts
// no background tasks, so it works under synctest and in benchmarks.
type fixture struct {
	*Handlers
	t        testing.TB
	store    *segment.Store
	groups   *group.Coordinator
	registry *prometheus.Registry
	lines    *observer.ObservedLogs
	users    *credstore.Snapshot
	closed   []func(server.Session) bool // arguments of CloseSessions
	journal  journal                     // used by the kafka quota model
}

// journal is an in-memory quota.Store that can be slow or fail.
type journal struct {
	enforcer *quota.Enforcer
	stored   map[kafka.Entity]model.Limits
	takes    time.Duration
	fails    error
	kept     [][]quota.Setting
}

// Update implements quota.Store.
func (j *journal) Update(_ context.Context, plan quota.Plan) error {
	settings := plan(func(e kafka.Entity) model.Limits { return j.stored[e] })
	if len(settings) == 0 {
		return nil
	}
	time.Sleep(j.takes)
	if j.fails != nil {
		return j.fails
	}
	for _, s := range settings {
		j.stored[s.Entity] = s.Limits
	}
	j.kept = append(j.kept, settings)
	j.enforcer.Apply(time.Now(), settings)
	return nil
}

// Try implements quota.Store.
func (j *journal) Try(_ context.Context, plan quota.Plan) error {
	plan(func(e kafka.Entity) model.Limits { return j.stored[e] })
	return nil
}

// setup holds the options of a fixture.
type setup struct {
	request.Options
	windows      *model.Windows // nil selects the user quota model
	authorizer   auth.Authorizer
	superUsers   string // enables ACLs if set
	properties   map[string]string
	credentials  string
	flush        storage.Flush
	fs           vfs.FS        // holds the data directory
	commitDelay  time.Duration // of partition logs; use with synctest
	initialDelay time.Duration // group.initial.rebalance.delay.ms
	tenants      *tenant.Ledger
	wrapMetadata func(storage.Log) storage.Log
	wrapGroups   func(storage.Log) storage.Log
}

func newFixture(t testing.TB, opts ...func(*setup)) *fixture {
	t.Helper()
	s := setup{Options: request.DefaultOptions(), authorizer: auth.AllowAll{}, credentials: `{"users":[]}`,
		flush: storage.FlushInterval, fs: vfs.Memory()}
	s.SASL.SaltKey = []byte("0123456789abcdef")
	s.Mechanisms = []string{auth.ScramSHA512, auth.ScramSHA256, auth.Plain}
	for _, c := range opts {
		c(&s)
	}
	r := &fixture{t: t, registry: prometheus.NewRegistry()}
	core, lines := observer.New(zap.DebugLevel)
	log := zap.New(core)
	r.lines = lines
	users, _, err := credstore.Parse([]byte(s.credentials))
	if err != nil {
		t.Fatal(err)
	}
	r.users = users
	meta := r.open(s, log)
	if s.superUsers != "" {
		s.authorizer = followACLs(t, s.superUsers, meta)
	}
	var logs storage.Store = r.store
	if s.commitDelay > 0 {
		logs = storagetest.NewFaultyStore(logs, storagetest.Fault{Delay: s.commitDelay})
	}
	r.Handlers = New(s.Options, request.Dependencies{
		Cluster: cluster.NewSingleNode("cluster-of-the-test-xx", 1, r.store.Epoch()), DiskSpace: r.store.Disk,
		Partitions: partition.Open(logs, meta, s.tenants, log, r.registry), ProducerIDs: txn.NewProducerIDs(meta),
		Metadata: meta, Groups: r.openGroups(s, meta, log), Authorizer: s.authorizer, Secrets: testSecrets{r, meta},
		Quotas:        r.newQuotas(s, log),
		Tenants:       s.tenants,
		Credentials:   func() *credstore.Snapshot { return r.users },
		CloseSessions: func(match func(server.Session) bool) { r.closed = append(r.closed, match) },
	}, log, r.registry)
	r.openTransactions(s, log)
	return r
}

func (r *fixture) openTransactions(s setup, log *zap.Logger) {
	r.t.Helper()
	o := txn.DefaultOptions()
	o.Participants, o.NewProducerID = local.Participants{Partitions: r.Partitions, Groups: func(string) local.Groups { return r.groups }}, r.ProducerIDs.Next
	txnLog, err := r.store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(s.flush))
	if err == nil {
		r.Transactions = txn.NewShards(1, o, log)
		err = r.Transactions.Load(r.t.Context(), 0, txnLog)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *fixture) newQuotas(s setup, log *zap.Logger) *quota.Enforcer {
	if s.windows == nil {
		return quota.New(model.User(), quota.DefaultOptions(), log, r.registry)
	}
	quotas := quota.New(model.Kafka(*s.windows), quota.DefaultOptions(), log, r.registry)
	r.journal = journal{enforcer: quotas, stored: map[kafka.Entity]model.Limits{}}
	quotas.SetStore(&r.journal)
	return quotas
}

func withKafkaModel(s *setup) {
	w := model.DefaultWindows()
	s.windows = &w
}

// set alters quotas without sending a request.
func (r *fixture) set(entries ...message.AlterClientQuotasEntry) {
	r.t.Helper()
	alterations := make([]quota.Alteration, len(entries))
	for i, e := range entries {
		a := &alterations[i]
		for _, part := range e.Entity {
			a.Components = append(a.Components, model.Component{Type: part.EntityType, Name: part.EntityName})
		}
		for _, op := range e.Ops {
			a.Ops = append(a.Ops, model.Op{Key: op.Key, Value: op.Value, Remove: op.Remove})
		}
	}
	for _, result := range r.Quotas.Alter(r.t.Context(), time.Now(), alterations, false) {
		if result.Err != nil {
			r.t.Fatal(result.Err)
		}
	}
}

// open opens the store and the metadata.
func (r *fixture) open(s setup, log *zap.Logger) *metadata.Store {
	r.t.Helper()
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.NodeID, o.DiskReserve = s.fs, "/data", 1, 0
	store, err := segment.Open(o, log, r.registry)
	if err != nil {
		r.t.Fatal(err)
	}
	r.store = store
	metaLog, err := store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	if err != nil {
		r.t.Fatal(err)
	}
	if s.wrapMetadata != nil {
		metaLog = s.wrapMetadata(metaLog)
	}
	mo := metadata.Options{RepeatPlans: true, NodeID: 1, Properties: s.properties, Flush: s.flush, FlushInterval: time.Second}
	mo.Described = []*metadata.Property{{Name: "node.id", Type: metadata.Int, Default: "1"}}
	meta, err := metadata.Open(r.t.Context(), metaLog, mo, log, r.registry)
	if err != nil {
		r.t.Fatal(err)
	}
	return meta
}

func (r *fixture) openGroups(s setup, meta *metadata.Store, log *zap.Logger) *group.Shards {
	r.t.Helper()
	o := group.DefaultOptions()
	o.Metadata = meta.Image
	o.Classic.InitialDelay = s.initialDelay
	groupLog, err := r.store.Open(group.LogPartition, group.LogID, group.LogConfig(s.flush))
	if err != nil {
		r.t.Fatal(err)
	}
	if s.wrapGroups != nil {
		groupLog = s.wrapGroups(groupLog)
	}
	groups := group.NewShards(1, o, log)
	if err := groups.Load(r.t.Context(), 0, groupLog); err != nil {
		r.t.Fatal(err)
	}
	r.groups = groups.Loaded()[0]
	return groups
}

// stop closes the store, so that another fixture can open its directory.
func (r *fixture) stop() {
	r.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := r.store.Run(ctx); err != nil {
		r.t.Fatal(err)
	}
}

// onDisk stores the data in fs, which lets a test simulate a restart.
func onDisk(fs vfs.FS) func(*setup) { return func(s *setup) { s.fs = fs } }

// testSecrets combines the metadata and the credentials file, as the broker does.
type testSecrets struct {
	fixture *fixture
	meta    *metadata.Store
}

func (s testSecrets) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	if c, ok := s.meta.Image().Scram(user, m); ok {
		return c, true
	}
	return s.fixture.users.Scram(user, m)
}

func (s testSecrets) Plain(user string) (func(string) bool, bool) { return s.fixture.users.Plain(user) }

// followACLs returns an authorizer that uses the ACLs in meta.
func followACLs(t testing.TB, superUsers string, meta *metadata.Store) auth.Authorizer {
	t.Helper()
	a, err := auth.NewStandard(superUsers, false, func() auth.Metadata { return meta.Image() })
	if err != nil {
		t.Fatal(err)
	}
	return a
}

var (
	plainListener = server.Listener{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:9092", Host: "inside", Port: 9092}
	saslListener  = server.Listener{Name: "OUTSIDE", Protocol: server.SASLPlaintext, Address: "127.0.0.1:9095", Host: "outside", Port: 19095}
)

// topic creates a topic. configs alternates between names and values.
func (r *fixture) topic(name string, partitions int32, configs ...string) *metadata.Topic {
	r.t.Helper()
	c := metadata.TopicCreated{Name: name, ID: newTopicID(), Partitions: partitions, Configs: map[string]string{}}
	for i := 0; i < len(configs); i += 2 {
		c.Configs[configs[i]] = configs[i+1]
	}
	m := r.commit(c)
	t, _ := m.Topic(name)
	return t
}

// commit changes the metadata.
func (r *fixture) commit(changes ...metadata.Change) *metadata.Image {
	r.t.Helper()
	m, err := r.Metadata.Commit(r.t.Context(), changes...)
	if err != nil {
		r.t.Fatal(err)
	}
	return m
}

// limit sets the byte rate quotas of the anonymous user. 0 means unlimited.
func (r *fixture) limit(produce, fetch float64) {
	limits := model.Limits{}
	if produce > 0 {
		limits[kafka.ProducerByteRate] = produce
	}
	if fetch > 0 {
		limits[kafka.ConsumerByteRate] = fetch
	}
	r.Quotas.SetBase(map[string]model.Limits{kafka.Anonymous.Name: limits})
}

// allowList is an authorizer that allows only its entries, such as "ALTER_CONFIGS
// CLUSTER:kafka-cluster".
type allowList []string

func (list allowList) Authorize(_ auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	for _, allowed := range list {
		if allowed == op.String()+" "+r.String() {
			return true
		}
	}
	return false
}

// AuthorizeByType reports whether op is allowed on any resource of type t.
func (list allowList) AuthorizeByType(_ auth.Caller, op kafka.Operation, t kafka.ResourceType) bool {
	for _, allowed := range list {
		if strings.HasPrefix(allowed, op.String()+" "+t.String()+":") {
			return true
		}
	}
	return false
}

func (allowList) Version() uint64 { return 0 }

func deref(s *string) string {
	if s == nil {
		return "(null)"
	}
	return *s
}

// The resource types and operations of the config APIs (KIP-133, KIP-339).
const (
	configTopic         = 2
	configBroker        = 4
	configBrokerLogger  = 8
	configClientMetrics = 16
	configGroup         = 32

	configDelete   = 1
	configAppend   = 2
	configSubtract = 3
)

// newTopicID returns a random ID.
func newTopicID() kafka.TopicID { return kafka.TopicID(uuid.New()) }

// apiOf returns the versions and the messages of a known API.
func apiOf(key kafka.APIKey) message.API {
	api, _ := message.Lookup(key)
	return api
}
