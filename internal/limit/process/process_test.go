package process

import (
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

const (
	rootMount     = "25 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
	version2Mount = "30 25 0:26 / /sys/fs/cgroup ro,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
	version1Mount = "35 30 0:31 / /sys/fs/cgroup/cpuset rw shared:14 - cgroup cgroup rw,cpuset\n" +
		"36 30 0:32 / /sys/fs/cgroup/cpu,cpuacct rw shared:15 - cgroup cgroup rw,cpu,cpuacct\n" +
		"37 30 0:33 / /sys/fs/cgroup/unified rw shared:16 - cgroup2 cgroup2 rw\n"
	version1Dir = "sys/fs/cgroup/cpu,cpuacct"
)

// files maps paths to their contents.
type files map[string]string

func (all files) write(t testing.TB, root string) {
	t.Helper()
	for name, text := range all {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// newRoot returns a file system in which the process has the ID 1.
func newRoot(t testing.TB, mounts, cgroups string) string {
	root := t.TempDir()
	files{"proc/1/mountinfo": rootMount + mounts, "proc/1/cgroup": cgroups}.write(t, root)
	if err := os.Symlink("1", filepath.Join(root, "proc/self")); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestLimit(t *testing.T) {
	usual := func(cores float64) Limit { return Limit{cores, 100 * time.Millisecond} }
	for _, tt := range []struct {
		name, mounts, cgroups string
		files                 files
		want                  Limit
	}{
		{"version 2 in a namespace", version2Mount, "0::/\n", files{"sys/fs/cgroup/cpu.max": "25000 100000\n"}, usual(0.25)},
		{"version 2 without a limit", version2Mount, "0::/\n", files{"sys/fs/cgroup/cpu.max": "max 100000\n"}, Limit{}},
		{"version 2 without the controller", version2Mount, "0::/system.slice/kaasd.service\n", nil, Limit{}},
		{"version 2 with a lower ancestor", version2Mount, "0::/kubepods/pod/kaasd\n", files{
			"sys/fs/cgroup/kubepods/cpu.max":           "max 100000\n",
			"sys/fs/cgroup/kubepods/pod/cpu.max":       "30000 20000\n",
			"sys/fs/cgroup/kubepods/pod/kaasd/cpu.max": "200000 100000\n",
			"sys/fs/cgroup/kubepods/pod/other/cpu.max": "1000 100000\n",
		}, Limit{1.5, 20 * time.Millisecond}},
		{"version 1 with a higher ancestor", version1Mount, "5:cpuset:/other\n4:cpu,cpuacct:/pod/kaasd\n0::/other\n", files{
			version1Dir + "/cpu.cfs_quota_us":            "-1\n",
			version1Dir + "/cpu.cfs_period_us":           "100000\n",
			version1Dir + "/pod/cpu.cfs_quota_us":        "400000\n",
			version1Dir + "/pod/cpu.cfs_period_us":       "100000\n",
			version1Dir + "/pod/kaasd/cpu.cfs_quota_us":  "50000\n",
			version1Dir + "/pod/kaasd/cpu.cfs_period_us": "100000\n",
			version1Dir + "/other/cpu.cfs_quota_us":      "1000\n",
			version1Dir + "/other/cpu.cfs_period_us":     "100000\n",
		}, usual(0.5)},
		{"version 1 with only the container's cgroup mounted",
			"36 30 0:32 /docker/abc /sys/fs/cgroup/cpu ro master:15 - cgroup cgroup rw,cpu\n", "4:cpu:/docker/abc\n",
			files{"sys/fs/cgroup/cpu/cpu.cfs_quota_us": "300000\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n"}, usual(3)},
		{"an unusual mount with escapes",
			`30 25 0:26 /a\134x2db /my\040cgroups rw - cgroup2 none rw` + "\n", `0::/a\x2db/c:d` + "\n",
			files{"my cgroups/c:d/cpu.max": "50000 100000\n"}, usual(0.5)},
		{"a mount of another cgroup",
			"30 25 0:26 /pod /sys/fs/cgroup rw - cgroup2 none rw\n", "0::/pod2\n",
			files{"sys/fs/cgroup/cpu.max": "50000 100000\n"}, Limit{}},
		{"a process outside its namespace", version2Mount, "0::/../other\n",
			files{"sys/fs/cgroup/cpu.max": "50000 100000\n", "sys/fs/other/cpu.max": "50000 100000\n"}, Limit{}},
		{"the host's mount beside that of the namespace",
			"29 25 0:26 /../.. /host/cgroup rw - cgroup2 none rw\n" + version2Mount, "0::/\n",
			files{"sys/fs/cgroup/cpu.max": "50000 100000\n"}, usual(0.5)},
		{"no mount", "", "0::/\n", files{"sys/fs/cgroup/cpu.max": "50000 100000\n"}, Limit{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := newRoot(t, tt.mounts, tt.cgroups)
			tt.files.write(t, root)
			if got := open(root).Limit(); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestLimitFollowsChanges(t *testing.T) {
	root := newRoot(t, version2Mount, "0::/a\n")
	p := open(root)
	for _, step := range []struct {
		change files
		want   float64
	}{
		{nil, 0},
		{files{"sys/fs/cgroup/a/cpu.max": "50000 100000\n"}, 0.5},
		{files{"sys/fs/cgroup/b/cpu.max": "200000 100000\n", "proc/1/cgroup": "0::/b\n"}, 2},
		{files{"sys/fs/cgroup/b/cpu.max": "max 100000\n"}, 0},
	} {
		step.change.write(t, root)
		if got := p.Limit().Cores; got != step.want {
			t.Errorf("after %v: got %g cores, want %g", step.change, got, step.want)
		}
	}
}

func TestNothingIsLimitedOrDeniedWithoutProc(t *testing.T) {
	p := open(t.TempDir())
	if limit, denied := p.Limit(), p.Denied(); limit != (Limit{}) || denied != 0 {
		t.Errorf("got %+v and %v denied, want neither", limit, denied)
	}
}

func TestDeniedCountsEachWaitOnce(t *testing.T) {
	root := newRoot(t, "", "")
	p := open(root)
	const first, second = "proc/1/task/1/schedstat", "proc/1/task/2/schedstat"
	expect := func(when string, change files, want time.Duration) {
		change.write(t, root)
		if got := p.Denied(); got != want {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	expect("at first", files{first: "900 10 3\n", second: "900 200 3\n"}, 210)
	expect("after a failed read", files{first: "950 15 4\n", second: ""}, 215)
	expect("after the next read", files{second: "950 201 4\n"}, 216)
	if err := os.RemoveAll(filepath.Join(root, filepath.Dir(second))); err != nil {
		t.Fatal(err)
	}
	expect("after a thread has ended", files{first: "990 19 5\n"}, 220)
}

func TestUsedGrowsWithWork(t *testing.T) {
	p := Self()
	before := p.Used()
	for start := time.Now(); p.Used() <= before; {
		if time.Since(start) > time.Minute {
			t.Fatalf("still got %v", before)
		}
	}
}

func TestProcessorsAreRestored(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	chosen := runtime.GOMAXPROCS(0)
	for variable, want := range map[string]int{"37": 37, "": chosen, "0": chosen, "many": chosen} {
		t.Setenv("GOMAXPROCS", variable)
		p := Self()
		p.SetProcessors(chosen + 1)
		changed := p.Processors()
		p.SetProcessors(0)
		if got := p.Processors(); changed != chosen+1 || got != want {
			t.Errorf("GOMAXPROCS=%s: got %d and then %d processors, want %d and %d", variable, changed, got, chosen+1, want)
		}
	}
}

func FuzzKernelFiles(f *testing.F) {
	f.Add(version2Mount, "0::/a\n", "50000 100000\n", "", "1 2 3\n")
	f.Add(version1Mount, "4:cpu,cpuacct:/../a\n", "-1\n", "100000\n", "1 9223372036854775807 3\n")
	f.Add(version2Mount, "0::/\n", "1 9223372036854775807", "0", "1 -2")
	root := newRoot(f, "", "")
	f.Fuzz(func(t *testing.T, mounts, cgroups, quota, period, schedstat string) {
		files{
			"proc/1/mountinfo": mounts, "proc/1/cgroup": cgroups, "proc/1/task/1/schedstat": schedstat,
			"sys/fs/cgroup/cpu.max":           quota,
			version1Dir + "/cpu.cfs_quota_us": quota, version1Dir + "/cpu.cfs_period_us": period,
		}.write(t, root)
		if strings.Contains(mounts, "..") {
			t.Skip("such a mount point could lead out of the root, and the kernel reports none")
		}
		p := open(root)
		limit := p.Limit()
		valid := limit.Cores > 0 && !math.IsInf(limit.Cores, 0) && limit.Period > 0
		if limit != (Limit{}) && !valid {
			t.Errorf("got the limit %+v", limit)
		}
		for _, dir := range p.cgroupDirs() {
			if !strings.HasPrefix(dir, root) {
				t.Errorf("got %s, which is outside the root", dir)
			}
		}
		if denied := p.Denied(); denied < 0 {
			t.Errorf("got %v denied", denied)
		}
	})
}
