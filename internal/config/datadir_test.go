package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDockerfileCreatesEveryMountPoint(t *testing.T) {
	dockerfile := readTestFile(t, "../../Dockerfile")
	dirs := strings.Fields(regexp.MustCompile(`for dir in [^;]*`).FindString(dockerfile))
	for _, v := range append(kafkaVolumes, kafkaVolume{mount: systemDataDir}) {
		if !slices.Contains(dirs, v.mount) {
			t.Errorf("%s is missing, so a named volume there would belong to root", v.mount)
		}
	}
}

func TestServiceWithAFileElsewhereUsesItsWorkingDirectory(t *testing.T) {
	s := sources(t, "conf> num.partitions: 2", "var/lib/kaasd/meta.properties> leader.epoch=0")
	t.Chdir("var/lib/kaasd")
	s.root = "../../.."
	s.File = "../../../conf"
	if c, err := Load(s); err != nil || c.DataDir != systemDataDir {
		t.Errorf("got %+v and %v, want the data directory %s", c, err, systemDataDir)
	}
}
