//go:build !nocluster

package provision

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
)

func TestImportKeepsOffsetsAndOpenTransactions(t *testing.T) {
	fsys, open := stoppedDir(t)
	o, writes := emptyStores(), len(fsys.Calls())
	var last Progress
	o.Progress = func(p Progress) { last = p }
	must(t, importDir(t, fsys, o))
	equal(t, "changes to the directory", fsys.Calls()[writes:], []string{})
	equal(t, "progress", last, Progress{"uploading partitions", 3, 3, last.TotalBytes, last.TotalBytes})

	c := startCluster(t, o)
	equal(t, "epoch is above the directory's", c.partition("orders").LeaderEpoch > 0, true)
	equal(t, "offset of a repeated batch", c.sendFirst(open), 4)
	must(t, c.end(open, true))
	equal(t, "records", c.committed("orders"), []string{"1:plain", "4:open"})
	equal(t, "offsets", []int64{c.offset("billing"), c.offset("aborted"), c.offset("open")}, []int64{1, -1, 2})
	equal(t, "next offsets", []int64{c.write("emptied", "x"), c.write("unused", "x")}, []int64{2, 0})
	equal(t, "producer ID is new", c.begin("new").ID > open.ID, true)
}

func segmentPath(base int) string { return fmt.Sprintf("%s/table-0/%020d.log", dataDir, base) }

// segmentedDir returns a directory whose topic table has a segment for each of the keys a,
// a, b and c. With cleanup.policy=compact the first record is removed.
func segmentedDir(t *testing.T, policy string) *vfs.Crash {
	const size = 600_000
	fsys := vfs.NewCrash(dataDir)
	b := startSingleNode(t, fsys)
	defer b.Stop()
	c := connect(t, b.Plain)
	_, err := c.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{
		"segment.bytes": new("1048576"), "cleanup.policy": &policy, "min.cleanable.dirty.ratio": new("0"),
	}, "table")
	must(t, err)
	for _, key := range []string{"a", "a", "b", "c"} {
		c.write("table", strings.Repeat(key, size))
	}
	for ; policy == "compact"; time.Sleep(5 * time.Millisecond) {
		dirs, err := c.admin.DescribeBrokerLogDirs(t.Context(), 1, nil)
		if must(t, err); dirs.Size() < 4*size {
			break
		}
	}
	return fsys
}

func TestImportKeepsCompactedLog(t *testing.T) {
	o := emptyStores()
	must(t, importDir(t, segmentedDir(t, "compact"), o))
	equal(t, "records", startCluster(t, o).committed("table"), []string{"1:aaaaaaaaaa", "2:bbbbbbbbbb", "3:cccccccccc"})
}

func TestImportResumesAfterCrashAtEachWrite(t *testing.T) {
	fsys, _ := stoppedDir(t)
	crashAtEachWrite(t, func(*testing.T) Options { return emptyStores() }, func(t *testing.T, o Options) error { return importDir(t, fsys, o) })
}

// interruptImport fails the nth write of a log key, and returns that transaction.
func interruptImport(t *testing.T, fsys vfs.FS, o Options, n int64) (failed kv.Txn) {
	var writes atomic.Int64
	store := kvtest.NewFaulty(o.KV)
	store.SetHook(func(c kvtest.Call) (f fault.Fault) {
		if c.Writes("log/") && writes.Add(1) == n {
			failed, f.Outcome = c.Txn, fault.Fail
		}
		return f
	})
	o.KV = store
	wantError(t, importDir(t, fsys, o), fault.ErrInjected.Error())
	return failed
}

func TestResumedImportSkipsSegmentsAndFencesEarlierRun(t *testing.T) {
	fsys, o := segmentedDir(t, "delete"), emptyStores()
	late := interruptImport(t, fsys, o, 3)
	_, err := registry.Open(t.Context(), o.KV, o.Bucket, "", shards)
	wantError(t, err, "finish `kaasd cluster import`")

	must(t, importDir(t, fsys, o))
	equal(t, "segments and manifests", len(o.Bucket.(*objecttest.Memory).Names("log/")), 2*(3+2))
	_, err = o.KV.Txn(t.Context(), late)
	must(t, err)
	equal(t, "records", len(startCluster(t, o).committed("table")), 4)
}

func TestImportOfSmallSegmentsUploadsLittleMoreThanTheirData(t *testing.T) {
	const segments, size = 200, 1000
	fsys, o := vfs.NewCrash(dataDir), emptyStores()
	b := startSingleNode(t, fsys)
	c := connect(t, b.Plain)
	_, err := c.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"segment.ms": new("3600000"), "retention.ms": new("-1")}, "table")
	must(t, err)
	var want []string
	for i := range segments {
		r := &kgo.Record{Topic: "table", Value: make([]byte, size), Timestamp: time.Now().AddDate(0, 0, i-segments)}
		_, _ = rand.Read(r.Value)
		must(t, c.ProduceSync(t.Context(), r).FirstErr())
		want = append(want, fmt.Sprintf("%d:%.10s", i, r.Value))
	}
	b.Stop()

	interruptImport(t, fsys, o, 5) // loses several segments
	must(t, importDir(t, fsys, o))
	var objects, uploaded int64
	for info, err := range o.Bucket.List(t.Context(), "log/") {
		must(t, err)
		objects++
		uploaded += info.Size
	}
	if objects < segments || objects > segments+30 || uploaded > 3*segments*size/2 {
		t.Errorf("got %d objects with %d bytes for %d segments of %d", objects, uploaded, segments, size)
	}
	t.Logf("%d objects with %d bytes", objects, uploaded)
	equal(t, "records", startCluster(t, o).committed("table"), want)
}

// contents changes with every write to etcd and every new object.
func contents(t *testing.T, o Options) string {
	_, revision, err := o.KV.List(t.Context(), "")
	must(t, err)
	return fmt.Sprint(revision, o.Bucket.(*objecttest.Memory).Names(""))
}

func TestRejectedImportWritesNothing(t *testing.T) {
	source, _ := stoppedDir(t)
	for want, prepare := range map[string]func(*testing.T, vfs.FS, *Options){
		"is in use":                    func(t *testing.T, fsys vfs.FS, _ *Options) { startSingleNode(t, fsys) },
		"not shut down cleanly":        func(t *testing.T, fsys vfs.FS, _ *Options) { must(t, fsys.Remove(path.Join(dataDir, "clean"))) },
		"cluster.id is other":          func(_ *testing.T, _ vfs.FS, o *Options) { o.ClusterID = "other" },
		"etcd already holds a cluster": func(t *testing.T, fsys vfs.FS, o *Options) { must(t, importDir(t, fsys, *o)) },
		"bucket has objects":           func(t *testing.T, _ vfs.FS, o *Options) { must(t, object.Write(t.Context(), o.Bucket, "photo", nil)) },
		"bucket already holds cluster": func(t *testing.T, fsys vfs.FS, o *Options) {
			must(t, importDir(t, fsys, *o))
			o.KV = kvtest.NewMemory()
		},
		"a broker has run on this one": func(t *testing.T, fsys vfs.FS, o *Options) {
			interruptImport(t, fsys, *o, 1)
			startSingleNode(t, fsys).Stop()
		},
		"cluster.shards is 7": func(t *testing.T, fsys vfs.FS, o *Options) {
			interruptImport(t, fsys, *o, 1)
			o.Shards = 7
		},
	} {
		t.Run(want, func(t *testing.T) {
			fsys, o := source.AfterKill(), emptyStores()
			prepare(t, fsys, &o)
			before := contents(t, o)
			wantError(t, importDir(t, fsys, o), want)
			equal(t, "stores", contents(t, o), before)
		})
	}
}

func TestImportFailsIfABrokerRunsMeanwhile(t *testing.T) {
	fsys, _ := stoppedDir(t)
	o := emptyStores()
	o.Progress = func(p Progress) {
		if p.TotalBytes > 0 && p.Logs == p.TotalLogs {
			startSingleNode(t, fsys).Stop()
		}
	}
	wantError(t, importDir(t, fsys, o), "while it was being read")
}

func TestImportRejectsDamagedLog(t *testing.T) {
	source := segmentedDir(t, "delete")
	overwrite := func(pos int64) func(vfs.FS, string) error {
		return func(fsys vfs.FS, name string) error {
			file, err := fsys.OpenWrite(name)
			must(t, err)
			_, err = file.WriteAt([]byte{9}, pos)
			return errors.Join(err, file.Close())
		}
	}
	for name, damage := range map[string]func(vfs.FS, string) error{
		"missing": vfs.FS.Remove, "base offset": overwrite(7), "length": overwrite(8), "record": overwrite(1000),
	} {
		for _, base := range []int{0, 1, 3} {
			t.Run(fmt.Sprint(name, base), func(t *testing.T) {
				fsys, o := source.AfterKill(), emptyStores()
				must(t, damage(fsys, segmentPath(base)))
				writes := len(fsys.Calls())
				wantError(t, importDir(t, fsys, o), "/data/table-0")
				equal(t, "changes to the directory", len(fsys.Calls()), writes)
				_, err := registry.ReadIdentity(t.Context(), o.KV)
				wantError(t, err, registry.ErrNoCluster.Error())
			})
		}
	}
}
