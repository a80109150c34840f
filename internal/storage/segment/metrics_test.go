package segment

import (
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/storage/vfs"
)

// losses says which causes kaasd_storage_last_loss_timestamp_seconds reports.
type losses struct{ damage, unsynced bool }

func lossesOf(s *Store) losses {
	return losses{testutil.ToFloat64(s.metrics.lostToDamage) > 0, testutil.ToFloat64(s.metrics.lostUnsynced) > 0}
}

func TestLossesAreReported(t *testing.T) {
	const segment = "/data/orders-0/00000000000000000000.log"
	change := func(edited func([]byte) []byte) func(*testing.T, *Options) {
		return func(t *testing.T, o *Options) { edit(t, o.FS, segment, edited) }
	}
	flipFromEnd := func(n int) func(*testing.T, *Options) {
		return change(func(b []byte) []byte { b[len(b)-n] ^= 1; return b })
	}
	for name, tt := range map[string]struct {
		after func(*testing.T, *Options)
		want  losses
	}{
		"a kill":                       {func(*testing.T, *Options) {}, losses{}},
		"a torn tail":                  {change(func(b []byte) []byte { return b[:len(b)-1] }), losses{}},
		"a reboot":                     {func(_ *testing.T, o *Options) { o.BootID = "next" }, losses{unsynced: true}},
		"damage after the checkpoint":  {flipFromEnd(1), losses{unsynced: true}},
		"damage before the checkpoint": {change(func(b []byte) []byte { b[16] = 9; return b }), losses{damage: true, unsynced: true}},
		"a missing directory":          {func(t *testing.T, o *Options) { lose(t, *o, "orders-0") }, losses{damage: true}},
		"an emptied segment":           {change(func([]byte) []byte { return nil }), losses{damage: true}},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(vfs.Memory(), "/data")
			o.BootID = "first"
			s := openStore(t, o)
			l := openLog(t, s, defaultConfig())
			appendBatch(t, l, batch(1, 1, "synced"))
			syncFiles(t, l)
			must(t, s.checkpoint())
			appendBatch(t, l, batch(1, 2, "unsynced"))
			kill(s)
			tt.after(t, &o)

			s = openStore(t, o)
			must(t, openLog(t, s, defaultConfig()).ready())
			if got := lossesOf(s); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
			stop(t, s)
		})
	}
}

func TestRestoreIsReportedUntilItIsRepaired(t *testing.T) {
	o, fs := backup(t, true)
	must(t, MarkRestored(fs, o.Dir, func(string) error { return nil }))
	for _, want := range []losses{{unsynced: true}, {}} {
		s := openStore(t, o)
		if got := lossesOf(s); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		must(t, s.AcknowledgeLostWrites())
		stop(t, s)
	}
}

func TestLossThatAnotherComponentFindsIsReported(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	must(t, s.MarkLostWrites())
	if got, want := lossesOf(s), (losses{unsynced: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func wantOfflineLogs(t *testing.T, s *Store, when string, want int) {
	t.Helper()
	if got := s.OfflineLogs(); got != want {
		t.Errorf("%s: got %d offline logs, want %d", when, got, want)
	}
}

func TestFailedSyncCountsAsOfflineButShutdownDoesNot(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, testOptions(c, "/data"))
	appendToAll(t, openSynced(t, s, 3, defaultConfig()), "second")
	wantOfflineLogs(t, s, "at first", 0)
	failCalls(c, "sync orders-1/", syscall.ENOSPC) // no failed flush, which would stop all
	s.syncAll()
	c.Fail(nil)
	wantOfflineLogs(t, s, "after a failed sync", 1)
	terminate(s)
	wantOfflineLogs(t, s, "after the shutdown", 1)
}

func TestLogIsOfflineUntilItLoads(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want int
	}{{errInjected, 1}, {vfs.ErrFull, 1}, {vfs.ErrDescriptors, 0}} {
		c := vfs.NewCrash("/data")
		o := testOptions(c, "/data")
		s := openStore(t, o)
		appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 1, "a"))
		kill(s)
		edit(t, c, "/data/orders-0/00000000000000000000.log", func(b []byte) []byte { return b[:len(b)-1] })

		failCalls(c, "truncate orders-0/", tt.err)
		s = openStore(t, o)
		wantOfflineLogs(t, s, "after the recovery met "+tt.err.Error(), tt.want)
		l := openLog(t, s, defaultConfig())
		if l.ready() == nil {
			t.Fatalf("the log has loaded despite %v", tt.err)
		}
		wantOfflineLogs(t, s, "after the first use met "+tt.err.Error(), tt.want)
		c.Fail(nil)
		must(t, l.ready())
		wantOfflineLogs(t, s, "after the repair", 0)
		stop(t, s)
	}
}
