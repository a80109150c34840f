//go:build e2e

package e2e

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"kaasd/test/harness"
)

type composeProject struct {
	Name     string
	Volumes  map[string]struct{ Name string }
	Services map[string]struct {
		SecurityOpt []string `json:"security_opt"`
	}
}

// resolveCompose returns what Compose makes of a file in deploy/compose. It needs no engine.
func resolveCompose(t *testing.T, file string) (project composeProject) {
	t.Helper()
	path := filepath.Join(harness.Root(), "deploy/compose", file)
	out, err := harness.Command(harness.Cache("compose/bin/docker-compose"), "-f", path, "config", "--no-interpolate", "--format=json").Output()
	harness.Must(t, err)
	harness.Must(t, json.Unmarshal(out, &project))
	return project
}

// Without a name, a stack shares its containers with each one in another directory named compose.
func TestComposeProjectsHaveTheirOwnNames(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"compose.yaml": "kaasd", "teams.yaml": "kaasd-teams", "cluster.yaml": "kaasd-cluster", "cluster-seaweedfs.yaml": "kaasd-seaweedfs",
	} {
		if got := resolveCompose(t, file).Name; got != want {
			t.Errorf("%s: got the project %q, want %q", file, got, want)
		}
	}
}

func TestComposeOfREADMEKeepsItsVolumesAndSuitsSnap(t *testing.T) {
	t.Parallel()
	project := resolveCompose(t, "compose.yaml")
	for volume, want := range map[string]string{"users": "compose_users", "kaasd-data": "compose_kaasd-data", "prometheus": "kaasd_prometheus"} {
		if got := project.Volumes[volume].Name; got != want {
			t.Errorf("volume %s: got the name %q, want %q", volume, got, want)
		}
	}
	for name, service := range project.Services {
		if len(service.SecurityOpt) > 0 {
			t.Errorf("service %s: got %v, want no security_opt, which Docker from Ubuntu's snap cannot start", name, service.SecurityOpt)
		}
	}
}
