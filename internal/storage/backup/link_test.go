package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/control"
	"kaasd/internal/storage/vfs"
)

const (
	sealedSegment = "/a-0/00000000000000000000.log"
	activeSegment = "/a-0/00000000000000000005.log"
)

// dirWithSegments returns a stopped broker's directory with a sealed and an active segment.
func dirWithSegments(t *testing.T) string {
	dir := stoppedDir(t)
	must(t, os.Mkdir(dir+"/a-0", 0o700))
	must(t, os.WriteFile(dir+"/a-0/partition.metadata", []byte("version: 0\ntopic_id: a2Fhc2QtdGVzdC1rYWZrYQ\n"), 0o600))
	for name, base := range map[string]int64{sealedSegment: 0, activeSegment: 5} {
		b := record.Placeholder(5)
		b.Stamp(base, 0)
		must(t, os.WriteFile(dir+name, b, 0o600))
	}
	return dir
}

func mustBackUp(t *testing.T, dir, dest string, link bool) Result {
	t.Helper()
	r, err := Run(t.Context(), Options{DataDir: dir, Destination: dest, Link: link, Progress: func(Progress) {}})
	must(t, err)
	must(t, r.Unrecorded)
	return r
}

func TestLinkSharesOnlySealedSegments(t *testing.T) {
	for _, link := range []bool{false, true} {
		dir, dest := dirWithSegments(t), t.TempDir()
		r := mustBackUp(t, dir, dest, link)
		for name, want := range map[string]bool{
			sealedSegment: link, activeSegment: false, "/meta.properties": false, "/salt.key": false, "/a-0/partition.metadata": false,
		} {
			if got := sameFile(dir+name, dest+name); got != want || !vfs.Exists(vfs.OS(), dest+name) {
				t.Errorf("link=%t: %s is missing, or shared is %t, want %t", link, name, got, want)
			}
		}
		if want := map[bool]int64{true: record.HeaderSize}[link]; r.LinkedBytes != want {
			t.Errorf("link=%t: got %d linked bytes, want %d", link, r.LinkedBytes, want)
		}
	}
}

func TestLinkLeavesTheAttributesOfTheSource(t *testing.T) {
	dir := dirWithSegments(t)
	if os.Geteuid() == 0 { // root gives the files of a backup to the owner of this one
		must(t, os.Chown(dir+"/meta.properties", 1234, 1234))
	}
	attributes := func() []any {
		info, err := os.Stat(dir + sealedSegment)
		must(t, err)
		return []any{info.Mode(), info.ModTime(), info.Size(), info.Sys().(*syscall.Stat_t).Uid}
	}
	before := attributes()
	mustBackUp(t, dir, t.TempDir(), true)
	if diff := cmp.Diff(before, attributes()); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

func TestLinkRejectsAnotherMountWithoutSealedSegments(t *testing.T) {
	dir := stoppedDir(t)
	other, err := os.MkdirTemp("/dev/shm", "kaasd-test-")
	if err != nil {
		t.Skipf("no second file system: %v", err)
	}
	defer os.RemoveAll(other)
	if sameFileSystem(dir, other) {
		t.Skip("no second file system")
	}
	_, err = Run(t.Context(), Options{DataDir: dir, Destination: other + "/new", Link: true, Progress: func(Progress) {}})
	if err == nil || !strings.Contains(err.Error(), "not on the mount of the data directory") {
		t.Errorf("got the error %v, want one about the mount", err)
	}
	if vfs.Exists(vfs.OS(), other+"/new") {
		t.Error("the destination still exists")
	}
}

func TestLinkNeedsSpaceOnlyForCopiesAndTheBrokersReserve(t *testing.T) {
	const reserve = 256 << 20
	dir := dirWithSegments(t)
	copied := mustBackUp(t, dir, t.TempDir(), true).CopiedBytes
	for _, tt := range []struct {
		link bool
		free int64
		want string // in the error
	}{
		{true, copied + reserve, ""},
		{true, copied + reserve - 1, "for the broker"},
		{false, copied + record.HeaderSize, ""},
		{false, copied, "the backup needs"},
	} {
		o := Options{DataDir: dir, Destination: t.TempDir(), Link: tt.link, Progress: func(Progress) {}}
		o.free = func(string) (int64, error) { return tt.free, nil }
		_, err := Run(t.Context(), o)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("link=%t with %d bytes free: got the error %v, want %q", tt.link, tt.free, err, tt.want)
		}
	}
}

func TestLinkKeepsASegmentThatIsASymbolicLink(t *testing.T) {
	dir, dest, moved := dirWithSegments(t), t.TempDir(), t.TempDir()+"/moved"
	must(t, os.Rename(dir+sealedSegment, moved))
	must(t, os.Symlink(moved, dir+sealedSegment))
	mustBackUp(t, dir, dest, true)
	must(t, os.Remove(moved))
	if !vfs.Exists(vfs.OS(), dest+sealedSegment) {
		t.Error("the backup has lost the segment")
	}
}

// Recovery asks after it has removed the later segments, which the snapshot still has.
func TestFileIsSharedFromTheCutOn(t *testing.T) {
	dir := dirWithSegments(t)
	must(t, os.MkdirAll(filepath.Join(dir, control.SnapshotDir), 0o700))
	f := NewFS(dir)
	for _, want := range []bool{false, true} {
		if got, err := f.Shared(dir + sealedSegment); got != want || err != nil {
			t.Errorf("got %t and the error %v, want %t", got, err, want)
		}
		f.cut(&snapshot{dir: dir, preserved: map[string]func(){}, frozen: map[string]int64{}})
	}
}

// wantTimes checks the metric of a broker that starts on dir. Other kinds must be 0.
func wantTimes(t *testing.T, dir string, times map[kind]time.Time) {
	t.Helper()
	reg := prometheus.NewRegistry()
	RegisterMetrics(reg, vfs.OS(), dir)
	families, err := reg.Gather()
	must(t, err)
	got := map[kind]float64{}
	for _, m := range families[0].Metric {
		got[kind(m.Label[0].GetValue())] = m.Gauge.GetValue()
	}
	want := map[kind]float64{full: 0, linked: 0, uploaded: 0}
	for k, at := range times {
		want[k] = float64(at.UnixMilli()) / 1000
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLinkedBackupCountsAsUploadedOnlyOnceMarked(t *testing.T) {
	dir, first, second := stoppedDir(t), t.TempDir(), t.TempDir()
	wantTimes(t, dir, nil)
	older := mustBackUp(t, dir, first, false).AsOf
	newer := mustBackUp(t, dir, second, true).AsOf
	wantTimes(t, dir, map[kind]time.Time{full: older, linked: newer})
	wantTimes(t, second, map[kind]time.Time{full: older, linked: newer}) // after a restore

	for _, backup := range []string{second, first} { // the older one must not lower the time
		_, err := MarkUploaded(dir, backup)
		must(t, err)
		if got := uploaded.last(vfs.OS(), dir); !got.Equal(newer) {
			t.Errorf("got the upload time %v, want %v", got, newer)
		}
	}
	wantTimes(t, dir, map[kind]time.Time{full: older, linked: newer, uploaded: newer})
}

func TestBackupReplacesRecordThatIsInvalidOrInTheFuture(t *testing.T) {
	for _, content := range []string{"", "junk", "2999-01-01T00:00:00Z\n"} {
		dir := stoppedDir(t)
		must(t, os.WriteFile(full.file(dir), []byte(content), 0o600))
		asOf := mustBackUp(t, dir, t.TempDir(), false).AsOf
		wantTimes(t, dir, map[kind]time.Time{full: asOf})
	}
}

func TestMarkUploadedRejectsWhatIsNoBackupOfTheBroker(t *testing.T) {
	dir, foreign, other := stoppedDir(t), t.TempDir(), stoppedDir(t)
	mustBackUp(t, dir, t.TempDir(), true)
	must(t, os.WriteFile(other+"/meta.properties", []byte("version=1\ncluster.id=other\nnode.id=1\n"), 0o600))
	mustBackUp(t, other, foreign, true)
	for want, backup := range map[string]string{
		"is the data directory": dir, "cluster.id other": foreign, "not a data directory": t.TempDir(), "when it was made": stoppedDir(t),
	} {
		if _, err := MarkUploaded(dir, backup); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
	if at := uploaded.last(vfs.OS(), dir); !at.IsZero() {
		t.Errorf("got the upload time %v, want none", at)
	}
}

func TestRootLeavesRecordsThatTheBrokerCanRead(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	dir := stoppedDir(t)
	must(t, os.Chown(dir+"/meta.properties", 1234, 1234))
	mustBackUp(t, dir, t.TempDir(), false)
	var st syscall.Stat_t
	must(t, syscall.Stat(full.file(dir), &st))
	if st.Uid != 1234 || st.Mode&0o777 != 0o640 {
		t.Errorf("got the owner %d and the mode %o, want 1234 and 640", st.Uid, st.Mode&0o777)
	}
}

func TestLinkedDirMustNotLeadIntoAPartition(t *testing.T) {
	dir := stoppedDir(t)
	dest := filepath.Join(dir, LinkedDir)
	must(t, os.Mkdir(dir+"/a-0", 0o700))
	must(t, os.Symlink("a-0", dest))
	_, err := Run(t.Context(), Options{DataDir: dir, Destination: dest, Link: true, Progress: func(Progress) {}})
	if err == nil || !strings.Contains(err.Error(), "inside the data directory") {
		t.Errorf("got the error %v, want one about the data directory", err)
	}
}

func TestUploadDoesNotTakeTheTimeOfAnOverlappingBackup(t *testing.T) {
	dir, dest := stoppedDir(t), t.TempDir()
	r, err := Run(t.Context(), Options{DataDir: dir, Destination: dest, Link: true, Progress: func(p Progress) {
		if p.Phase == Verifying {
			must(t, full.record(dir, time.Now().Add(time.Second)))
		}
	}})
	must(t, err)
	if got, err := MarkUploaded(dir, dest); err != nil || !got.Equal(r.AsOf) {
		t.Errorf("got the upload time %v and the error %v, want %v", got, err, r.AsOf)
	}
}
