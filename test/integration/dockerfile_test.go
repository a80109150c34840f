package integration

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// BuildKit lets an ARG default override the target platform, which would put an amd64
// binary into an arm64 image.
func TestDockerfileBuildsForTargetPlatform(t *testing.T) {
	t.Parallel()
	dockerfile, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`(?m)^ARG TARGET.*`).FindAllString(string(dockerfile), -1)
	const buildStages = 2 // kaasd and kaasd-sync
	if want := slices.Repeat([]string{"ARG TARGETOS", "ARG TARGETARCH"}, buildStages); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
