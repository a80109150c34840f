package partition

import (
	"slices"
	"testing"
	"time"
	"uuid"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

const alicesLimit = 1 << 20

var alice, bob = tenant.Owner{User: "alice"}, tenant.Owner{User: "bob"}

// twoTenants is a Manager on which alice has a storage limit and bob has none.
type twoTenants struct {
	*fixture
	ledger  *tenant.Ledger
	manager *Manager
}

func newTwoTenants(t *testing.T) *twoTenants {
	f := &twoTenants{fixture: newFixture(t), ledger: tenant.New(zap.NewNop())}
	f.ledger.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "a", Limits: tenant.Amounts{tenant.Storage: alicesLimit}}},
		Match: func(_ string, o tenant.Owner) (int, bool) { return slices.Index([]tenant.Owner{alice}, o), false },
	})
	f.manager = Open(f.store, f.meta, f.ledger, zap.NewNop(), f.reg)
	return f
}

func (f *twoTenants) create(name string, origin metadata.Origin, cleanup string) *metadata.Topic {
	configs := origin.With(map[string]string{"cleanup.policy": cleanup})
	created := metadata.TopicCreated{Name: name, ID: kafka.TopicID(uuid.New()), Partitions: 1, Configs: configs}
	topic, _ := f.commit(created).Topic(name)
	return topic
}

// write appends one batch with a record for each value.
func (f *twoTenants) write(topic *metadata.Topic, values ...[]byte) kafka.Code {
	f.t.Helper()
	p, err := f.manager.Get(topic, 0)
	if err != nil {
		f.t.Fatal(err)
	}
	b := record.NewBuilder(record.None)
	for _, value := range values {
		b.Add(time.Now().UnixMilli(), []byte("key"), value)
	}
	_, _, err = p.Append(b.Batch(), AppendOptions{Topic: &topic.Settings, Now: time.Now(), DecompressionBytes: 1 << 20})
	return kafka.CodeOf(err)
}

func (f *twoTenants) held(owner tenant.Owner, r tenant.Resource) int64 {
	h := f.ledger.Open(owner)
	defer h.Close()
	return h.TenantHeld(r)
}

func TestOnlyTombstonesPassAStorageLimit(t *testing.T) {
	value := []byte("value")
	for name, tt := range map[string]struct {
		held    int64
		cleanup string
		values  [][]byte
		want    kafka.Code
	}{
		"tombstones":            {alicesLimit, "compact", [][]byte{nil, nil}, kafka.NoError},
		"far above the limit":   {2 * alicesLimit, "compact", [][]byte{nil}, kafka.PolicyViolation},
		"not compacted":         {alicesLimit, "delete", [][]byte{nil}, kafka.PolicyViolation},
		"value, then tombstone": {alicesLimit, "compact", [][]byte{value, nil}, kafka.PolicyViolation},
	} {
		f := newTwoTenants(t)
		alices := f.create("a", metadata.Origin{Creator: alice}, tt.cleanup)
		bobs := f.create("b", metadata.Origin{Creator: bob}, tt.cleanup)
		f.ledger.Open(alice).Add(tenant.Storage, tt.held)
		if got := f.write(alices, tt.values...); got != tt.want {
			t.Errorf("%s: alice got %s, want %s", name, got, tt.want)
		}
		if got := f.write(bobs, value); got != kafka.NoError {
			t.Errorf("%s: bob got %s, want no error", name, got)
		}
		if got := f.manager.holdings.needingSpace(); len(got) != 1 || got[0].Name != "a" {
			t.Errorf("%s: %d topics must free space, want only alice's", name, len(got))
		}
	}
}

func TestOutdatedDiskBudgetRejectsNothing(t *testing.T) {
	f := newTwoTenants(t)
	topic := f.create("b", metadata.Origin{Creator: bob}, "delete")
	f.ledger.SetFree(tenant.Storage, 0)
	if got := f.write(topic, nil); got != kafka.NoError {
		t.Errorf("got %s, want no error, because the disk has space", got)
	}
}

// fullLog is on a disk without space.
type fullLog struct{ storage.Log }

func (fullLog) AppendWith(record.Batch, time.Time, storage.AppendOptions) (storage.Appended, error) {
	return storage.Appended{}, kafka.Errorf(kafka.KafkaStorageError, "the disk is full")
}

func TestFullDiskCountsAsARejectionOfTheWriter(t *testing.T) {
	f := newTwoTenants(t)
	topic := f.create("b", metadata.Origin{Creator: bob}, "delete")
	f.write(topic, nil)
	f.ledger.SetFree(tenant.Storage, 0)
	p, _ := f.manager.Get(topic, 0)
	p.log = fullLog{p.log}
	if got := f.write(topic, nil); got != kafka.KafkaStorageError {
		t.Errorf("got %s, want KAFKA_STORAGE_ERROR", got)
	}
	for _, s := range f.ledger.Tenants() {
		if got, want := s.Counters.Rejections[tenant.Storage], map[string]int64{"bob": 1}[s.Name.User]; got != want {
			t.Errorf("%s has %d rejections, want %d", s.Name, got, want)
		}
	}
}

func TestCreatorHoldsThePartitionsAndTheWriterTheRecords(t *testing.T) {
	for _, writerAtOpen := range []tenant.Owner{{}, bob} {
		f := newTwoTenants(t)
		topic := f.create("t", metadata.Origin{Creator: alice, AutoCreated: true, FirstWriter: writerAtOpen}, "delete")
		if _, err := f.meta.Update(t.Context(), func(d *metadata.Draft) error { return d.SetFirstWriter(topic.ID, bob) }); err != nil {
			t.Fatal(err)
		}
		f.write(topic, nil)
		if n, bytes := f.held(alice, tenant.Partitions), f.held(alice, tenant.Storage); n != 1 || bytes != 0 {
			t.Errorf("the creator holds %d partitions and %d bytes, want 1 and 0", n, bytes)
		}
		if n, bytes := f.held(bob, tenant.Partitions), f.held(bob, tenant.Storage); n != 0 || bytes == 0 {
			t.Errorf("the writer holds %d partitions and %d bytes, want 0 and its batch", n, bytes)
		}

		f.commit(metadata.TopicDeleted{ID: topic.ID})
		if err := f.ledger.Open(tenant.Owner{User: "carl"}).Reserve(tenant.Partitions, MaxPartitions); err != nil {
			t.Errorf("the owners of a deleted topic still count as tenants: %v", err)
		}
	}
}
