//go:build !nocluster

package provision

import (
	"strings"
	"testing"
	"testing/synctest"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
)

var craftedTopic = kafka.TopicID{1}

// crafted is the bucket of a cluster with one topic of two partitions. Each record is a
// letter: lower case in partition 0, upper case in partition 1.
type crafted struct {
	t      *testing.T
	bucket *objecttest.Memory
}

func newCrafted(t *testing.T) crafted {
	c, store := crafted{t, objecttest.NewMemory()}, kvtest.NewMemory()
	_, err := registry.Open(t.Context(), store, c.bucket, "", shards)
	must(t, err)
	_, err = openMetadata(t, store, c.bucket).Commit(t.Context(), metadata.TopicCreated{Name: "t", ID: craftedTopic, Partitions: 2})
	must(t, err)
	return c
}

func letter(value rune, offset int64, epoch int32) (storage.Partition, record.Batch) {
	b := record.NewBuilder(record.None).Add(1, nil, []byte{byte(value)}).Batch()
	b.Stamp(offset, epoch)
	if value < 'a' {
		return partitionOf("t", craftedTopic, 1), b
	}
	return partitionOf("t", craftedTopic, 0), b
}

// wal writes a WAL. Each object is a letter and its offset, or "--" if it is missing.
func (c crafted) wal(incarnation string, epoch int32, objects string) {
	var encoder wal.Encoder
	for text := range strings.FieldsSeq(objects) {
		var buffer wal.Buffer
		p, b := letter(rune(text[0]), int64(text[1]-'0'), epoch)
		buffer.Add(logID(p), false, b)
		if o := encoder.Encode(&buffer); text != "--" {
			must(c.t, c.bucket.Put(c.t.Context(), wal.ObjectName(incarnation, o.Number), o, o.Size()))
		}
	}
}

// checkpoint writes a manifest with letters from offset 0 on.
func (c crafted) checkpoint(epoch int32, letters string) {
	r, err := newRun(c.t.Context(), Options{KV: kvtest.NewMemory(), Bucket: c.bucket}, importOperation)
	must(c.t, err)
	defer r.close()
	r.job.Identity.FirstEpoch = epoch + 1
	var p storage.Partition
	batches := make([]record.Batch, len(letters))
	for i, value := range letters {
		p, batches[i] = letter(value, int64(i), epoch)
	}
	log, err := r.openLog(c.t.Context(), p, "")
	must(c.t, err)
	must(c.t, log.Checkpoint(c.t.Context(), newCheckpoint(batches)))
}

// recover returns the letters of both partitions, and the warnings.
func (c crafted) recover() (letters, warnings string) {
	ctx, o := c.t.Context(), Options{KV: kvtest.NewMemory(), Bucket: c.bucket}
	report, err := Recover(ctx, o)
	must(c.t, err)
	r, err := newRun(ctx, Options{KV: kvtest.NewMemory(), Bucket: c.bucket}, importOperation)
	must(c.t, err)
	defer r.close()
	for index := range int32(2) {
		p := partitionOf("t", craftedTopic, index)
		e, err := kv.Read(ctx, o.KV, logKey(p))
		must(c.t, err)
		if !e.Exists() {
			continue
		}
		root, err := wal.DecodeRoot(e.Value)
		must(c.t, err)
		log, err := r.openLog(ctx, p, root.Manifest)
		must(c.t, err)
		batches, err := readArchive(ctx, log)
		must(c.t, err)
		for _, b := range batches {
			for r := range b.Records() {
				letters += string(r.Value)
			}
		}
	}
	return letters, strings.Join(report.Warnings, "\n")
}

func TestRecoverChoosesBatches(t *testing.T) {
	const recovered = 2 * epochMargin // an epoch after one recovery
	for name, tt := range map[string]struct {
		prepare       func(crafted)
		want, warning string
	}{
		"no checkpoint":  {func(c crafted) { c.wal("x", 0, "a0 A0 b1") }, "abA", ""},
		"missing object": {func(c crafted) { c.wal("x", 0, "a0 -- A0") }, "a", "x/00000000000000000002 is missing"},
		"partly collected WAL": {func(c crafted) {
			c.checkpoint(0, "abc")
			c.wal("x", 0, "-- b1 -- d3 A0")
		}, "abcdA", ""},
		"gap": {func(c crafted) {
			c.wal("x", 0, "a0")
			c.wal("y", 1, "c2 A0 d3")
		}, "aA", "t-0: the records from offset 2"},
		"the higher epoch wins": {func(c crafted) {
			c.wal("z", 0, "a0 x1 y2 z3")
			c.wal("y", 1, "b1 x2")
			c.wal("x", 2, "c2")
		}, "abc", ""},
		"the higher epoch is checkpointed": {func(c crafted) {
			c.wal("x", 0, "x0 y1 z2")
			c.checkpoint(1, "ab")
		}, "ab", ""},
		"corrupt directories": {func(c crafted) {
			c.wal("x", 0, "a0 A0 A1 b1 A2")
			c.bucket.Corrupt(wal.ObjectName("x", 2), 20)
			c.bucket.Corrupt(wal.ObjectName("x", 3), 20)
		}, "ab", "records may be lost"},
		"corrupt block": {func(c crafted) {
			c.wal("x", 0, "a0 b1 A0 c2")
			c.bucket.Corrupt(wal.ObjectName("x", 2), -1)
		}, "aA", "t-0: the records from offset 1 are lost"},
		"the WAL replaces a missing segment": {func(c crafted) {
			c.checkpoint(0, "ab")
			c.wal("x", 0, "a0 b1 c2")
			must(c.t, c.bucket.Delete(c.t.Context(), c.bucket.Names(archive.Prefix)[0]))
		}, "abc", "segments of manifest"},
		"a later epoch did not use the manifest": {func(c crafted) {
			c.checkpoint(0, "xy")
			c.wal("x", 1, "a0")
		}, "a", ""},
		"second recovery": {func(c crafted) {
			c.wal("x", 0, "a0 -- X0")
			c.recover()
			c.wal("y", recovered, "b1")
		}, "ab", ""},
		"unfinished recovery": {func(c crafted) {
			c.wal("x", 0, "a0 -- X0")
			identity, err := object.Read(c.t.Context(), c.bucket, "cluster")
			c.recover()
			must(c.t, err, object.Write(c.t.Context(), c.bucket, "cluster", identity))
		}, "a", "is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrafted(t)
				tt.prepare(c)
				got, warnings := c.recover()
				equal(t, "records", got, tt.want)
				if !strings.Contains(warnings, tt.warning) || tt.warning == "" && warnings != "" {
					t.Errorf("got warnings %q, want %q", warnings, tt.warning)
				}
			})
		})
	}
}
