package version

import (
	"os"
	"regexp"
	"testing"
)

// Helm and scripts/dist.sh need a semantic version, and an image tag cannot contain "+".
func TestVersionIsSemantic(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-[0-9a-z.]+)?$`).MatchString(Current) {
		t.Errorf("got %q, want a version such as 1.2.3 or 1.2.3-rc.1", Current)
	}
}

// The release workflow looks for vulnerabilities only in what its own Go builds.
func TestImagesUseTheGoOfTheRelease(t *testing.T) {
	goVersion := regexp.MustCompile(`(?m)(?:golang:|go-version: |^go )(1\.\d+)`)
	for _, file := range []string{"go.mod", "Dockerfile", ".github/workflows/ci.yml", ".github/workflows/release.yml", ".github/workflows/weekly.yml"} {
		text, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		matches := goVersion.FindAllSubmatch(text, -1)
		if len(matches) == 0 {
			t.Errorf("%s names no version of Go", file)
		}
		for _, match := range matches {
			if got, want := string(match[1]), "1.27"; got != want {
				t.Errorf("%s: got Go %s, want %s", file, got, want)
			}
		}
	}
}

func TestFilesRepeatTheVersion(t *testing.T) {
	tests := []struct{ file, pattern string }{
		{"deploy/helm/kaasd/Chart.yaml", `^version: (.*)`},
		{"deploy/helm/kaasd/Chart.yaml", `^appVersion: "(.*)"`},
		{"Dockerfile", `^ARG VERSION=(.*)`},
		{"CHANGELOG.md", `^## (\d\S*)`},
	}
	for _, tt := range tests {
		text, err := os.ReadFile("../../" + tt.file)
		if err != nil {
			t.Fatal(err)
		}
		first := regexp.MustCompile("(?m)" + tt.pattern).FindSubmatch(text)
		if first == nil {
			t.Errorf("%s has no line that matches %s", tt.file, tt.pattern)
		} else if string(first[1]) != Current {
			t.Errorf("%s: got %q, want version %s", tt.file, first[0], Current)
		}
	}
}
