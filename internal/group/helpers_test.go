package group

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

// openLog opens the group log in a data directory. stop closes the store.
func openLog(fs vfs.FS, dir string, cfg storage.Config) (log storage.Log, stop func(), err error) {
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = fs, dir, 0
	store, err := segment.Open(o, zap.NewNop(), prometheus.NewRegistry())
	if err != nil {
		return nil, nil, err
	}
	stop = func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = store.Run(ctx) // fails after a simulated crash
	}
	if log, err = store.Open(LogPartition, LogID, cfg); err != nil {
		stop()
	}
	return log, stop, err
}

// openDir opens a coordinator without running it. stop closes it and its store.
func openDir(fs vfs.FS, dir string, cfg storage.Config, o Options) (c *Coordinator, stop func(), err error) {
	log, stopLog, err := openLog(fs, dir, cfg)
	if err != nil {
		return nil, nil, err
	}
	if c, err = Open(context.Background(), log, o, zap.NewNop()); err != nil {
		stopLog()
		return nil, nil, err
	}
	return c, func() { c.Close(); stopLog() }, nil
}

func openOn(fs vfs.FS, o Options) (c *Coordinator, stop func(), err error) {
	return openDir(fs, "/data", LogConfig(storage.FlushInterval), o)
}

func newLog(t *testing.T, cfg storage.Config) storage.Log {
	t.Helper()
	log, stop, err := openLog(vfs.Memory(), "/data", cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return log
}

// start runs a coordinator until stop is called or the test ends.
func start(t *testing.T, log storage.Log, o Options) (c *Coordinator, stop func()) {
	t.Helper()
	c, err := Open(t.Context(), log, o, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { wantCode(t, "Run", c.Run(ctx), kafka.NoError) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return c, stop
}

// open runs a coordinator on a new in-memory log. configure may be nil.
func open(t *testing.T, configure func(*Options)) *Coordinator {
	t.Helper()
	o := testOptions()
	if configure != nil {
		configure(&o)
	}
	c, _ := start(t, newLog(t, LogConfig(storage.FlushInterval)), o)
	return c
}

func testOptions() Options {
	o := DefaultOptions()
	o.Classic.InitialDelay = 0
	return o
}

// The positions in the result of usage.
const (
	memberAccount = iota
	offsetAccount
	numAccounts
)

func newTestMemory(budget int64) *tenant.Ledger { return newLoggedMemory(budget, zap.NewNop()) }

func newLoggedMemory(budget int64, log *zap.Logger) *tenant.Ledger {
	l := tenant.New(log)
	SetBudgets(l, limit.Budgets{GroupMembers: budget, GroupOffsets: budget})
	return l
}

func usage(c *Coordinator) [numAccounts]int64 {
	return [numAccounts]int64{c.opts.Tenants.Total(tenant.GroupMembers), c.opts.Tenants.Total(tenant.Offsets)}
}

// await returns the group's result without waiting for the log.
func (p *Pending[T]) await() T {
	<-p.Done()
	return p.future.Value()
}

// classicJoin returns a join that subscribes to topic 1, which offset names "b".
func classicJoin(id string) *classic.JoinRequest {
	subscription := []byte{0, 1, 0, 0, 0, 1, 0, 1, 'b', 0xff, 0xff, 0xff, 0xff}
	return &classic.JoinRequest{MemberID: id, ClientID: "c", SessionTimeout: 10 * time.Second, RebalanceTimeout: time.Minute,
		ProtocolType: "consumer", Protocols: []classic.Protocol{{Name: "range", Metadata: subscription}}}
}

// offset returns one offset, committed now. Topics are named a, b, c and so on.
func offset(topic byte, partition int32, value int64) []Topic {
	committed := Committed{Offset: value, LeaderEpoch: -1, At: time.Now().UnixMilli(), Expires: -1}
	return []Topic{{ID: kafka.TopicID{topic}, Name: string('a' + rune(topic)), Partitions: []Partition{{Partition: partition, Committed: committed}}}}
}

func wantCode(t *testing.T, what string, err error, want kafka.Code) {
	t.Helper()
	if kafka.CodeOf(err) != want {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

// mustCommit commits as a non-member.
func mustCommit(t *testing.T, c *Coordinator, name string, topics []Topic) {
	t.Helper()
	if err := c.Commit(t.Context(), time.Now(), name, &CommitRequest{Generation: -1, Topics: topics}); err != nil {
		t.Fatal(err)
	}
}

func fetchOffset(t *testing.T, c *Coordinator, name string, topic byte, partition int32) int64 {
	t.Helper()
	topics := offset(topic, partition, 0)
	wantCode(t, "FetchOffsets", c.FetchOffsets(t.Context(), name, topics), kafka.NoError)
	return topics[0].Partitions[0].Offset
}

func allOffsets(t *testing.T, c *Coordinator, name string) []Topic {
	t.Helper()
	topics, err := c.FetchAllOffsets(t.Context(), name)
	wantCode(t, "FetchAllOffsets", err, kafka.NoError)
	return topics
}

func describe(t *testing.T, c *Coordinator, name string) classic.Description {
	t.Helper()
	d, err := c.Describe(t.Context(), name)
	wantCode(t, "Describe", err, kafka.NoError)
	return d
}

func list(t *testing.T, c *Coordinator) []Listing {
	t.Helper()
	groups, err := c.List(t.Context(), "")
	wantCode(t, "List", err, kafka.NoError)
	return groups
}
