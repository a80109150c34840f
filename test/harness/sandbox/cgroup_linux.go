package sandbox

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup is a process's cgroup in one hierarchy.
type cgroup struct {
	controllers string // as in /proc/self/cgroup; empty for version 2
	mountPoint  string
	dir         string
}

// ownCgroups returns this process's cgroup in each mounted hierarchy.
func ownCgroups(t testing.TB) []cgroup {
	memberships, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	must(t, err)
	var groups []cgroup
	for membership := range strings.Lines(string(memberships)) {
		parts := strings.SplitN(strings.TrimSpace(membership), ":", 3)
		controllers, path := parts[1], parts[2]
		first, _, _ := strings.Cut(controllers, ",")
		for mount := range strings.Lines(string(mounts)) {
			fields := strings.Fields(mount)
			root, point := fields[3], fields[4]
			kind, options := fields[len(fields)-3], strings.Split(fields[len(fields)-1], ",")
			version1 := kind == "cgroup" && slices.Contains(options, first)
			version2 := kind == "cgroup2" && controllers == ""
			if (version1 || version2) && strings.HasPrefix(point, cgroupRoot) {
				groups = append(groups, cgroup{controllers, point, filepath.Join(point, strings.TrimPrefix(path, root))})
				break
			}
		}
	}
	return groups
}

// OwnCgroup returns the directory of this process's cgroup for a controller, or "" if none is mounted.
// A controller that no hierarchy of version 1 has can only be in that of version 2.
func OwnCgroup(t testing.TB, controller string) (dir string, version2 bool) {
	for _, g := range ownCgroups(t) {
		if slices.Contains(strings.Split(g.controllers, ","), controller) {
			return g.dir, false
		}
		if g.controllers == "" {
			dir = g.dir
		}
	}
	return dir, true
}

// createCgroups adds a child to each of this process's cgroups, until the test ends.
func createCgroups(t *testing.T, name string) []cgroup {
	groups := ownCgroups(t)
	for i, parent := range groups {
		dir := filepath.Join(parent.dir, name)
		groups[i].dir = dir
		must(t, os.Mkdir(dir, 0o755))
		t.Cleanup(func() { must(t, removeCgroup(dir)) })
		if !strings.Contains(parent.controllers, "cpuset") {
			continue
		}
		// A new cpuset of version 1 is empty, and accepts no process.
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			value, err := os.ReadFile(filepath.Join(parent.dir, file))
			must(t, err)
			must(t, os.WriteFile(filepath.Join(dir, file), value, 0))
		}
	}
	return groups
}

// removeCgroup removes a cgroup without processes, and its descendants.
func removeCgroup(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Type() != fs.ModeDir {
			continue
		}
		if err := removeCgroup(filepath.Join(dir, entry.Name())); err != nil {
			return err
		}
	}
	return os.Remove(dir)
}

// joinScript returns shell commands that move the shell into groups.
func joinScript(groups []cgroup) string {
	var script strings.Builder
	for _, g := range groups {
		fmt.Fprintf(&script, "echo $$ >'%s/cgroup.procs'\n", g.dir)
	}
	return script.String()
}

// mountScript returns shell commands that mount the hierarchies where the host has them.
func mountScript(groups []cgroup) string {
	var script strings.Builder
	fmt.Fprintf(&script, "mount -t tmpfs -o mode=755 tmpfs %s\n", cgroupRoot)
	for _, g := range groups {
		kind := "cgroup -o " + g.controllers
		if g.controllers == "" {
			kind = "cgroup2"
		}
		fmt.Fprintf(&script, "mkdir -p '%s'\nmount -t %s cgroup '%[1]s'\n", g.mountPoint, kind)
	}
	return script.String()
}
