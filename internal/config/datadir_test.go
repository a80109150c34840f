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
	for _, v := range append(kafkaVolumes, kafkaVolume{mount: imageDataDir}) {
		if !slices.Contains(dirs, v.mount) {
			t.Errorf("%s is missing, so a named volume there would belong to root", v.mount)
		}
	}
}
