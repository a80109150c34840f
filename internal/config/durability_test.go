package config

import (
	"testing"

	"github.com/prometheus/procfs"
)

func TestVolatileFileSystems(t *testing.T) {
	mounts := []*procfs.MountInfo{
		{MajorMinorVer: "8:1", FSType: "ext4"},
		{MajorMinorVer: "0:20", FSType: "tmpfs"},
		{MajorMinorVer: "0:21", FSType: "ramfs"},
		{MajorMinorVer: "0:22", FSType: "overlay", SuperOptions: map[string]string{"upperdir": "/volatile"}},
		{MajorMinorVer: "0:23", FSType: "overlay", SuperOptions: map[string]string{"volatile": ""}},
		{MajorMinorVer: "0:24", FSType: "overlay", SuperOptions: map[string]string{"fsync": "volatile"}},
		{MajorMinorVer: "0:25", FSType: "overlay", SuperOptions: map[string]string{"fsync": "strict"}},
	}
	for device, want := range map[string]string{
		"8:1": "", "0:20": "tmpfs", "0:21": "ramfs", "0:22": "", "0:23": "a volatile overlay", "0:24": "a volatile overlay",
		"0:25": "", "0:2": "",
	} {
		if got := volatileKind(mounts, device); got != want {
			t.Errorf("device %s: got %q, want %q", device, got, want)
		}
	}
}
