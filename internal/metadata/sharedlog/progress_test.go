package sharedlog

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

func TestStalledForCountsFromTheFirstUnreadableChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store, bucket := t.Context(), kvtest.NewMemory(), objecttest.NewMemory()
		kvLink, bucketLink := kvtest.NewFaulty(store), objecttest.NewFaulty(bucket)
		ignore := func([][]byte, bool) error { return nil }
		writer, reader := New(store, bucket, ignore), New(kvLink, bucketLink, ignore)
		expect := func(step string, err error, want time.Duration) {
			go reader.CatchUp(ctx)
			if time.Sleep(time.Hour); err != nil || reader.StalledFor() != want {
				t.Fatalf("%s: got %v, %v, want %v", step, reader.StalledFor(), err, want)
			}
		}
		setHead := func(value []byte) error {
			_, err := store.Txn(ctx, kv.Txn{Then: []kv.Op{kv.Put(headKey, value)}})
			return err
		}
		expect("up to date", writer.Create(ctx, nil), 0)
		bucketLink.CutOff()
		expect("entry in the bucket", writer.Append(ctx, writer.Head(), make([]byte, maxInline+1)), time.Hour)
		expect("another entry", writer.Append(ctx, writer.Head(), nil), 2*time.Hour)
		bucketLink.Restore()
		expect("bucket is back", nil, 0)
		expect("unreadable head", setHead([]byte("from a newer release")), time.Hour)
		expect("repaired head", setHead(writer.Head().encode()), 0)
		kvLink.CutOff()
		expect("no etcd", nil, 0)
	})
}
