package segment

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

func epochEnd(t *testing.T, l *Log, epoch int32) (int32, int64) {
	t.Helper()
	epochs, err := l.Epochs()
	if err != nil {
		t.Fatal(err)
	}
	return epochs.EndOf(epoch, l.Offsets().End)
}

func TestEpochsOverRestarts(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		// epoch 0: offsets 0-1, epoch 1: nothing, epoch 2: offsets 2-4
		for epoch, n := range []int{2, 0, 3} {
			s := openStore(t, o)
			if s.Epoch() != int32(epoch) || s.Fresh() != (epoch == 0) {
				t.Errorf("start %d: epoch %d, fresh %v", epoch, s.Epoch(), s.Fresh())
			}
			l := openLog(t, s, defaultConfig())
			for range n {
				appendBatch(t, l, batch(1, 0, "x"))
			}
			if epoch == 0 {
				kill(s)
			} else {
				stop(t, s)
			}
		}
		s := openStore(t, o)
		l := openLog(t, s, defaultConfig())
		type result struct {
			Epoch int32
			End   int64
		}
		want := map[int32]result{-1: {-1, -1}, 0: {0, 2}, 1: {0, 2}, 2: {2, 5}, 3: {3, 5}, 9: {-1, -1}}
		got := map[int32]result{}
		for asked := range want {
			epoch, end := epochEnd(t, l, asked)
			got[asked] = result{epoch, end}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		stop(t, s)
	})
}

// The epoch must increase after a backup is restored.
func TestEpochsOverBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.Memory()
		o := testOptions(fs, "/data")
		o.TimedEpochs = true
		start := func() int32 {
			s := openStore(t, o)
			defer stop(t, s)
			return s.Epoch()
		}
		start()
		backup, err := vfs.ReadFile(fs, "/data/"+propertiesFile, maxSmallFileBytes)
		if err != nil {
			t.Fatal(err)
		}
		last := int32(0)
		for range 20 {
			time.Sleep(90 * time.Minute)
			epoch := start()
			if again := start(); epoch <= last || again <= epoch {
				t.Errorf("epoch %d, then %d, after %d", epoch, again, last)
			} else {
				last = again
			}
		}
		time.Sleep(time.Second) // for the second start above
		for range 2 {
			time.Sleep(time.Second)
			must(t, vfs.WriteFile(fs, "/data/"+propertiesFile, backup))
			epoch := start()
			if epoch <= last {
				t.Errorf("epoch after restoring a backup = %d, want more than %d", epoch, last)
			}
			last = epoch
		}
	})
	old := properties{epoch: 7}
	if err := old.bumpEpoch(time.Now(), true); err != nil || old.epoch != 8 || old.created == 0 {
		t.Errorf("missing creation time: got %+v, %v", old, err)
	}
}

func TestEpochsWithWrongClock(t *testing.T) {
	for name, now := range map[string]time.Time{"behind": noon.Add(-time.Hour), "far ahead": time.UnixMilli(1 << 52)} {
		seen := map[int32]bool{}
		for range 20 { // restores of one backup
			p := properties{epoch: 7, created: noon.UnixMilli()}
			must(t, p.bumpEpoch(now, true))
			first := p.epoch
			seen[first] = true
			must(t, p.bumpEpoch(now.Add(time.Hour), true))
			if first <= 7 || first > 7+maxRandomStep || p.epoch != first+3600 {
				t.Errorf("clock %s: epoch 7 became %d, and %d an hour later", name, first, p.epoch)
			}
		}
		if len(seen) < 10 {
			t.Errorf("clock %s: 20 restores gave only the epochs %v", name, seen)
		}
	}
}

func TestEpochHistory(t *testing.T) {
	var e storage.Epochs
	e = e.With(0, 0).With(1, 0).With(3, 10).With(2, 12).With(3, 20).With(5, 30)
	if diff := cmp.Diff(storage.Epochs{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 10}, {Epoch: 5, Start: 30}}, e); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(storage.Epochs{{Epoch: 1, Start: 0}, {Epoch: 3, Start: 10}}, e.TruncateEnd(30)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(storage.Epochs{{Epoch: 3, Start: 15}, {Epoch: 5, Start: 30}}, e.TruncateStart(15)); diff != "" {
		t.Error(diff)
	}
	got, err := decodeEpochs(encodeEpochs(e))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(e, got); diff != "" {
		t.Error(diff)
	}
}

func TestOpenChecksLockAndIDs(t *testing.T) {
	fsys := vfs.Memory()
	o := testOptions(fsys, "/data")
	s := openStore(t, o)
	id := s.ClusterID()
	if len(id) != 22 {
		t.Errorf("cluster id %q", id)
	}
	if _, err := Open(o, s.log, nil); err == nil || err.Error() != "data directory /data is in use" {
		t.Errorf("second broker: %v", err)
	}
	stop(t, s)
	for name, change := range map[string]func(*Options){
		"data directory /data belongs to node.id 1, not 2":                           func(o *Options) { o.NodeID = 2 },
		"data directory /data belongs to cluster.id " + id + ", not another-cluster": func(o *Options) { o.ClusterID = "another-cluster" },
	} {
		bad := o
		change(&bad)
		if _, err := Open(bad, s.log, nil); err == nil || err.Error() != name {
			t.Errorf("got %v, want %s", err, name)
		}
	}
	s = openStore(t, o)
	if s.ClusterID() != id {
		t.Errorf("cluster id became %q", s.ClusterID())
	}
	stop(t, s)
}
