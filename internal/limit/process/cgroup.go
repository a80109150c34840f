package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// Limit is a CPU limit. The kernel pauses the process whenever it has used Cores times Period within a
// Period. The zero value is no limit.
type Limit struct {
	Cores  float64
	Period time.Duration
}

// Limit reads the lowest limit of the process's cgroup and of its visible ancestors, in either version.
func (p *Process) Limit() Limit {
	var lowest Limit
	for _, dir := range p.cgroupDirs() {
		limit := readLimit(dir)
		if limit.Cores > 0 && (lowest.Cores == 0 || limit.Cores < lowest.Cores) {
			lowest = limit
		}
	}
	return lowest
}

func readLimit(dir string) Limit {
	// Without a limit, the quota is "max" in version 2, and -1 in version 1.
	micros := numbers(filepath.Join(dir, "cpu.max"))
	if micros == nil {
		micros = append(numbers(filepath.Join(dir, "cpu.cfs_quota_us")), numbers(filepath.Join(dir, "cpu.cfs_period_us"))...)
	}
	if len(micros) != 2 || micros[0] == 0 || micros[1] == 0 {
		return Limit{}
	}
	period := min(micros[1], time.Second.Microseconds()) // the kernel's maximum
	return Limit{Cores: float64(micros[0]) / float64(micros[1]), Period: time.Duration(period) * time.Microsecond}
}

// numbers returns the fields of a file, with 0 for each that is not a natural number. It returns nil if
// the file cannot be read.
func numbers(name string) []int64 {
	text, _ := os.ReadFile(name)
	var all []int64
	for field := range strings.FieldsSeq(string(text)) {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil || n < 0 {
			n = 0
		}
		all = append(all, n)
	}
	return all
}

// mountEscapes undoes the escapes of paths in mountinfo.
var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// cgroupMounts returns the mounts that can have a CPU limit.
func cgroupMounts(proc procfs.FS) []*procfs.MountInfo {
	mounts, _ := proc.GetMounts()
	return slices.DeleteFunc(mounts, func(m *procfs.MountInfo) bool {
		_, hasCPU := m.SuperOptions["cpu"]
		version1 := m.FSType == "cgroup" && hasCPU
		return !version1 && m.FSType != "cgroup2"
	})
}

// cgroupDirs returns the directories of the process's cgroups and of their ancestors. It looks the cgroups up
// each time, because a process can be moved.
func (p *Process) cgroupDirs() (dirs []string) {
	proc, err := procfs.NewFS(filepath.Join(p.root, "proc"))
	if err != nil {
		return nil
	}
	self, err := proc.Self()
	if err != nil {
		return nil
	}
	cgroups, _ := self.Cgroups()
	for _, cgroup := range cgroups {
		for _, mount := range p.mounts {
			version1 := mount.FSType == "cgroup" && slices.Contains(cgroup.Controllers, "cpu")
			version2 := mount.FSType == "cgroup2" && cgroup.HierarchyID == 0
			if version1 || version2 {
				dirs = append(dirs, p.dirsUnder(mount, cgroup.Path)...)
			}
		}
	}
	return dirs
}

// dirsUnder returns the directories of a cgroup and its ancestors that a mount shows. A container's mount
// usually shows only the container's own cgroup. In a cgroup namespace, paths outside it begin with "/..".
func (p *Process) dirsUnder(mount *procfs.MountInfo, cgroup string) (dirs []string) {
	top := strings.TrimSuffix(mountEscapes.Replace(mount.Root), "/")
	below, found := strings.CutPrefix(cgroup+"/", top+"/")
	names := strings.FieldsFunc(below, func(r rune) bool { return r == '/' })
	if !found || slices.Contains(names, "..") {
		return nil
	}
	dir := filepath.Join(p.root, mountEscapes.Replace(mount.MountPoint))
	dirs = append(dirs, dir)
	for _, name := range names {
		dir = filepath.Join(dir, name)
		dirs = append(dirs, dir)
	}
	return dirs
}
