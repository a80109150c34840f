//go:build !nocluster

package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

var bobAlone = tenant.Name{User: bob.name}

// write produces one uncompressed record of each size, and stops at the first error.
func (f *twoTenants) write(a account, topic string, sizes ...int) error {
	client := f.client(a, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for _, size := range sizes {
		if err := client.ProduceSync(f.t.Context(), kgo.SliceRecord(make([]byte, size))).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// autoCreate asks for a missing topic and for its offsets, as a consumer does.
func (f *twoTenants) autoCreate(a account, topic string) {
	f.t.Helper()
	req := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &topic}}, AllowAutoTopicCreation: true}
	call[message.MetadataResponse](f.dial(a), 12, req)
	eventually(f.t, "the topic has offsets", func() bool {
		client := f.client(a)
		defer client.Close()
		offsets, err := kadm.NewClient(client).ListStartOffsets(f.t.Context(), topic)
		return err == nil && offsets.Error() == nil
	})
}

func TestAutoCreatedTopicsRecordsBelongToTheFirstWriter(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_storage: 200kB"))
		f.autoCreate(alice, "orders")
		f.createTopic(alice, "own")
		if err := f.write(alice, "orders", 300_000); !errors.Is(err, kerr.PolicyViolation) {
			t.Fatalf("first write above the writer's limit: got %v, want POLICY_VIOLATION", err)
		}
		for _, when := range []string{"at first", "after a restart"} {
			noErrors(t, f.write(bob, "orders", 300_000, 300_000), f.write(alice, "orders", 10), f.write(alice, "own", 10))
			if got := f.metric("usage", bobAlone, tenant.Storage); got < 600_000 {
				t.Errorf("%s: the writer holds %g bytes, want its records", when, got)
			}
			if got := f.metric("usage", alicesPool, tenant.Storage); got > 100_000 {
				t.Errorf("%s: the reader holds %g bytes, want only its own topic", when, got)
			}
			if brokers == 1 {
				expectEqual(t, when+": partitions of the reader", f.metric("usage", alicesPool, tenant.Partitions), 2)
			}
			if when == "at first" {
				f.restart()
			}
		}
	})
}

func TestWriterCannotLeaveItsLimitThroughAnAutoCreatedTopic(t *testing.T) {
	t.Parallel()
	f := startTwoTenants(t, 1, poolWith("max_storage: 500kB"))
	f.autoCreate(bob, "orders")
	noErrors(t, f.write(alice, "orders", 300_000))
	if err := f.write(alice, "orders", 300_000); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("second write: got %v, want POLICY_VIOLATION", err)
	}
	expectEqual(t, "storage of the reader", f.metric("usage", bobAlone, tenant.Storage), 0)
}

func TestEmptyTopicKeepsNoPartOfTheDisk(t *testing.T) {
	t.Parallel()
	disk := vfs.BoundedMemory(4 << 20)
	f := startTwoTenants(t, 1, "", func(c *broker.Config) { c.Storage.FS = disk })
	f.autoCreate(bob, "mistyped")
	f.restart()
	p := f.dial(alice)
	expectEqual(t, "creation", p.tryCreate("big", 1).ErrorCode, kafka.NoError)
	code := kafka.NoError
	for code == kafka.NoError {
		result, _ := p.produce("big", batchOfSize(50_000))
		code = result.ErrorCode
	}
	expectEqual(t, "error of the only tenant with records", code, kafka.KafkaStorageError)
}

func batchOfSize(size int) record.Batch {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()
}
