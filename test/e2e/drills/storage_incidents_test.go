//go:build e2e && linux

package drills

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
)

const (
	reserve       = 32 << 20
	storageErrors = `KaasdWritesRejected{error="KAFKA_STORAGE_ERROR"}`
	lostToDamage  = `KaasdRecordsLost{cause="damage",severity="critical"}`
	lostUnsynced  = `KaasdRecordsLost{cause="unsynced",severity="warning"}`

	unusable    = "has been unusable"
	flushFailed = "stopping, because a flush of the disk has failed"
)

var storageIncidents = []incident{
	{
		name: "the disk fails and nothing restarts the broker", place: singleNode,
		configure: func(d *drill) {
			d.useVolume()
			d.addFlags("--log-flush=interval", "--log-flush-interval-ms=5000") // so that the failure finds unsynced records
		},
		prepare: withWriter,
		cause: func(d *drill) func() {
			// Without unsynced records, only appends fail.
			for d.Metrics(d.t)["kaasd_storage_oldest_unsynced_seconds"] == 0 {
				d.write(100)
			}
			remedy := d.failDisk()
			d.awaitFailure(flushFailed)
			return remedy
		},
		symptoms: isZero("up"),
		fires:    []string{"KaasdDown"},
		may:      []string{"KaasdRecordsLost"},
	},
	{
		name: "a flush fails and a supervisor restarts the broker", place: singleNode,
		configure: func(d *drill) {
			d.disk = slowdisk.Mount(d.t, "ext4")
			d.disk.EnableCache()
			d.DataDir = filepath.Join(d.disk.Dir, "data")
			d.t.Cleanup(d.kill) // before the unmount
		},
		cause: func(d *drill) func() {
			// If the flush was that of its journal, ext4 stops. No supervisor can then start the broker, as in the row above.
			for attempt := 1; !d.failFlush(); attempt++ {
				d.t.Logf("the file system has stopped in attempt %d", attempt)
				if attempt == 5 {
					d.t.FailNow()
				}
			}
			d.keepWriting("checkout", 100)
			return nil
		},
		fires: []string{"KaasdDiskFlushFailed"},
		may:   []string{"KaasdRecordsLost"},
	},
	{
		name: "a segment cannot be written", place: singleNode,
		configure: (*drill).useVolume,
		prepare:   withWriter,
		cause: func(d *drill) func() {
			harness.Run(d.t, harness.Command("chattr", "+i", d.segment()))
			return func() {
				harness.Run(d.t, harness.Command("chattr", "-i", d.segment()))
				d.Kill()
				d.start()
			}
		},
		symptoms: above(0, "kaasd_storage_offline_logs"),
		fires:    []string{"KaasdPartitionsOffline"}, within: 1,
		may:    []string{storageErrors},
		panels: map[string]string{"Offline partitions": "> 0"},
	},
	{
		name: "the disk of an idle broker fails", place: singleNode,
		configure: (*drill).useVolume,
		cause: func(d *drill) func() {
			remedy := d.failDisk()
			d.keepWriting("checkout", 100)
			return remedy
		},
		symptoms: rises(0, `kaasd_request_errors_total error="KAFKA_STORAGE_ERROR"`),
		fires:    []string{storageErrors},
		may:      []string{"KaasdPartitionsOffline", "KaasdRecordsLost"},
		panels:   map[string]string{"Rejected writes": "> 0"},
	},
	{
		name: "the disk of a broker fails", place: cluster,
		configure: (*drill).useVolume,
		prepare:   withWriter,
		cause: func(d *drill) func() {
			remedy := d.failDisk()
			d.awaitFailure(unusable)
			return remedy
		},
		may:      storeAlerts,
		symptoms: isZero("up"),
		fires:    []string{"KaasdDown"},
	},
	{
		name: "the disk hangs", place: singleNode,
		configure: (*drill).useVolume,
		prepare:   withWriter,
		cause: func(d *drill) func() {
			harness.Run(d.t, harness.Command("mountpoint", d.volume.Dir)) // or the machine's file system would hang
			harness.Run(d.t, harness.Command("fsfreeze", "--freeze", d.volume.Dir))
			thaw := sync.OnceFunc(func() { harness.Run(d.t, harness.Command("fsfreeze", "--unfreeze", d.volume.Dir)) })
			d.t.Cleanup(thaw)
			return thaw
		},
		symptoms: above(23, "kaasd_storage_oldest_unsynced_seconds"),
		fires:    []string{"KaasdDiskHung"},
		may:      []string{"KaasdSyncsBehind", "KaasdProducersTimingOut"},
	},
	{
		name: "a partition cannot be loaded", place: singleNode,
		cause: func(d *drill) func() {
			segment := d.segment()
			d.whileStopped(func() {
				harness.Must(d.t, os.Rename(segment, filepath.Join(d.dir, "segment")))
				harness.Must(d.t, os.Symlink(segment, segment)) // opening it fails, also for root
			})
			d.keepWriting("checkout", 100)
			return func() { harness.Must(d.t, os.Rename(filepath.Join(d.dir, "segment"), segment)) }
		},
		symptoms: above(0, "kaasd_storage_offline_logs"),
		fires:    []string{"KaasdPartitionsOffline"}, within: 1,
		may:    []string{storageErrors},
		panels: map[string]string{"Offline partitions": "== 1"},
	},
	{
		name: "the disk is full", place: singleNode,
		configure: func(d *drill) {
			d.useVolume()
			d.addFlags(fmt.Sprint("--log-disk-reserve=", reserve))
		},
		prepare:  withWriter,
		cause:    func(d *drill) func() { return d.fillDisk(reserve / 2) },
		symptoms: below(reserve, "kaasd_disk_free_bytes"),
		fires:    []string{"KaasdDiskFull"},
		later:    []string{"KaasdDiskFilling"},
		may:      []string{storageErrors, "KaasdTenantRejected", "KaasdBudgetFilling", "KaasdTenantNearLimit"},
	},
	{
		name: "the disk of a broker is full", place: cluster,
		configure: (*drill).useVolume,
		cause: func(d *drill) func() {
			free := d.fillDisk(1 << 20)
			d.awaitFailure(unusable)
			return func() { free(); d.start() }
		},
		symptoms: isZero("up"),
		fires:    []string{"KaasdDown"},
		may:      storeAlerts,
	},
	{
		name: "a partition's directory is missing", place: singleNode,
		cause: func(d *drill) func() {
			d.whileStopped(func() { harness.Must(d.t, os.RemoveAll(filepath.Dir(d.segment()))) })
			d.hold(1, anyPhase)
			d.write(100)
			d.whileStopped(func() {}) // the alert outlasts the process that has found the loss
			return nil
		},
		fires: []string{lostToDamage},
	},
	{
		name: "a bad block cuts a segment", place: singleNode,
		cause: func(d *drill) func() {
			d.Kill()
			copies, _ := filepath.Glob(filepath.Join(d.DataDir, "wal", "*")) // they would repair the segment
			for _, name := range copies {
				harness.Must(d.t, os.Remove(name))
			}
			d.editSegment(func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
			d.start()
			if cut, _ := filepath.Glob(filepath.Join(filepath.Dir(d.segment()), "*.cut")); len(cut) != 1 {
				d.t.Errorf("got the .cut files %q, want one", cut)
			}
			return nil
		},
		fires: []string{"KaasdRecordsLost"},
	},
	{
		name: "a snapshot is restored", place: singleNode,
		cause: func(d *drill) func() {
			d.whileStopped(func() { harness.Run(d.t, harness.Command(d.Binary, "storage", "mark-restored", d.DataDir)) })
			return nil
		},
		fires: []string{lostUnsynced},
	},
}

// failDisk makes the first broker's file system fail. The remedy mounts it again, and restarts the broker.
func (d *drill) failDisk() (remedy func()) {
	harness.Must(d.t, d.volume.ShutDown())
	return func() {
		d.Kill()
		harness.Eventually(d.t, d.volume.Unmount)
		harness.Must(d.t, d.volume.Mount())
		d.start()
	}
}

// fillDisk leaves some bytes of the first broker's file system free.
func (d *drill) fillDisk(bytes int64) (free func()) {
	filler := filepath.Join(d.volume.Dir, "filler")
	size := int64(harness.Metrics(d.t, d.HTTP)["kaasd_disk_free_bytes"]) - bytes
	harness.Run(d.t, harness.Command("fallocate", "--length", fmt.Sprint(size), filler))
	return func() { harness.Must(d.t, os.Remove(filler)) }
}

// awaitFailure waits until the first broker gives up its data directory with a line in its log, and exits.
func (d *drill) awaitFailure(line string) {
	harness.Must(d.t, d.WaitForOutput(line))
	if d.Wait() == nil {
		d.t.Error("the broker has exited with status 0")
	}
}

// failFlush makes the broker exit, and starts it again. It reports whether the file system has outlasted the failure.
func (d *drill) failFlush() (writable bool) {
	harness.Eventually(d.t, func() error {
		d.write(5000)
		if info, err := os.Stat(d.segment()); err != nil || info.Size() < 2*slowdisk.BlockBytes ||
			!d.disk.LoseAtNextFlush(d.segment(), info.Size()-slowdisk.BlockBytes) {
			return errors.New("the end of the segment is not in the disk's cache")
		}
		return nil
	})
	stopWriting := d.keepWriting("checkout", 100)
	d.awaitFailure(flushFailed)
	stopWriting()
	writable = os.WriteFile(filepath.Join(d.disk.Dir, "probe"), nil, 0o600) == nil
	harness.Eventually(d.t, d.disk.Unmount)
	harness.Must(d.t, d.disk.Mount())
	d.start()
	return writable
}

// segment returns the path of the first segment of a partition.
func (d *drill) segment() string {
	return filepath.Join(d.DataDir, "shop.orders-0", "00000000000000000000.log")
}

func (d *drill) editSegment(edit func([]byte) []byte) {
	content, err := os.ReadFile(d.segment())
	harness.Must(d.t, err)
	harness.Must(d.t, os.WriteFile(d.segment(), edit(content), 0o600))
}
