//go:build !nocluster

package provision

import (
	"errors"
	"testing"

	"kaasd/internal/metadata"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
)

func wantUnused(t *testing.T, o Options) {
	t.Helper()
	entries, _, err := o.KV.List(t.Context(), "")
	must(t, err)
	equal(t, "keys in etcd", len(entries), 0)
	for info, err := range o.Bucket.List(t.Context(), "") {
		t.Errorf("got the object %q and error %v, want none", info.Name, err)
	}
}

func TestRehearsalBesideTheNodeLeavesNothing(t *testing.T) {
	fsys, o := vfs.NewCrash(dataDir), emptyStores()
	b := startSingleNode(t, fsys)
	connect(t, b.Plain).populate()
	live, err := Rehearse(t.Context(), fsys, dataDir, o)
	must(t, err)
	b.Stop()
	writes := len(fsys.Calls())
	stopped, err := Rehearse(t.Context(), fsys, dataDir, o)
	must(t, err)
	equal(t, "changes to the directory", fsys.Calls()[writes:], []string{})
	wantUnused(t, o)

	var size int64
	o.Progress = func(p Progress) { size = p.TotalBytes }
	must(t, importDir(t, fsys, o))
	equal(t, "bytes", stopped.Bytes, size)
	live.Bytes = size // a running node may still hold the last ones in its WAL
	equal(t, "result beside the node", live, stopped)
	_, err = Rehearse(t.Context(), fsys, dataDir, o)
	wantError(t, err, "etcd already holds a cluster")
}

func TestRehearsalFindsWhatStopsTheImport(t *testing.T) {
	fsys, _ := stoppedDir(t)
	for want, spoil := range map[string]func(*Options){
		"the bucket has objects": func(o *Options) { must(t, object.Write(t.Context(), o.Bucket, "other", []byte("x"))) },
		"cluster.id is other":    func(o *Options) { o.ClusterID = "other" },
		"refused":                func(o *Options) { o.Check = func(*metadata.Image) error { return errors.New("refused") } },
		"test PUT": func(o *Options) {
			bucket := objecttest.NewFaulty(o.Bucket)
			bucket.SetHook(func(c objecttest.Call) fault.Fault { return failIf(c.Method == objecttest.Put) })
			o.Bucket = bucket
		},
		"write to etcd": func(o *Options) {
			store := kvtest.NewFaulty(o.KV)
			store.SetHook(func(c kvtest.Call) fault.Fault { return failIf(len(c.Txn.If) > 0) })
			o.KV = store
		},
	} {
		o := emptyStores()
		spoil(&o)
		_, err := Rehearse(t.Context(), fsys, dataDir, o)
		wantError(t, err, want)
		wantError(t, importDir(t, fsys, o), want)
	}
}

func failIf(fails bool) fault.Fault {
	if fails {
		return fault.Fault{Outcome: fault.Fail}
	}
	return fault.Fault{}
}

func TestRefusedImportWritesNothing(t *testing.T) {
	fsys, _ := stoppedDir(t)
	o := emptyStores()
	o.Objects = map[string][]byte{"peaks/1": []byte("x")}
	o.Check = func(*metadata.Image) error { return errors.New("refused") }
	wantError(t, importDir(t, fsys, o), "refused")
	wantUnused(t, o)

	o.Check = nil
	must(t, importDir(t, fsys, o))
	content, err := object.Read(t.Context(), o.Bucket, "peaks/1")
	must(t, err)
	equal(t, "object", string(content), "x")
}
