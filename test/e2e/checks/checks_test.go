//go:build e2e

// Package checks tests the scripts in .ci, in a repository whose steps and suites are mocks.
package checks

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// setUp makes each step and suite note its name in the file "ran", and run mock/NAME if that exists.
const setUp = `
mkdir -p .ci scripts/clients internal/testdata mock
cp "$ROOT"/.ci/{run,full,check-passed,lib.sh} .ci
cp "$ROOT/scripts/e2e.sh" scripts
for name in install clients/build lint test integration race $(scripts/e2e.sh --list); do
  printf '#!/bin/bash -e\necho %s >>ran\n[ ! -f mock/%s ] || . mock/%s\necho "PASS  mock"\n' $name $name $name >scripts/$name.sh
  chmod +x scripts/$name.sh
done
echo 'lint test integration smoke race e2e: ; scripts/$@.sh' >Makefile
echo '## Unreleased' >CHANGELOG.md
touch internal/a.go
git init -q && git config user.name test && git config user.email test@example.com
git add . && git commit -qm first`

type repository struct {
	t   *testing.T
	dir string
}

func newRepository(t *testing.T) repository {
	r := repository{t, t.TempDir()}
	r.run(setUp, 0)
	return r
}

// run checks the exit code of a script, and that its output matches each pattern.
func (r repository) run(script string, code int, patterns ...string) {
	r.t.Helper()
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = r.dir
	// The variables of the full run that contains this test must not reach the mocks.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "GIT_CONFIG_GLOBAL=/dev/null", "ROOT=" + harness.Root()}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		r.t.Fatalf("%s: got %v, want exit code %d\n%s", script, err, code, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(out) {
			r.t.Fatalf("%s: got no match for %q in:\n%s", script, pattern, out)
		}
	}
}

func (r repository) mock(name, script string) {
	harness.Must(r.t, os.WriteFile(filepath.Join(r.dir, "mock", name), []byte(script), 0o600))
}

func (r repository) wantRan(names ...string) {
	r.t.Helper()
	r.run("cat ran; rm ran", 0, "^"+strings.Join(names, "\n")+"\n$")
}

func TestGateRepeatsOnlyTestsAndOnlyOnce(t *testing.T) {
	r := newRepository(t)
	r.run(".ci/run", 0, `have not passed on this code: race groups`, `all steps passed in \d+s\n$`)
	r.wantRan("install", "lint", "test", "integration", "smoke")

	r.mock("integration", "exit 1")
	r.run(".ci/run", 1, "make integration failed\n$")
	r.wantRan("install", "lint", "test", "integration", "integration")

	r.mock("lint", "exit 1")
	r.run(".ci/run", 1, "make lint failed\n$")
	r.wantRan("install", "lint")
}

func TestGateRepeatsNoFailureOfTheStorage(t *testing.T) {
	r := newRepository(t)
	for _, name := range []string{"storage", "storage/segment"} {
		r.mock("test", `rm mock/test; printf 'FAIL\tkaasd/internal/`+name+`\t1s\n'; exit 1`)
		r.run(".ci/run", 1, "make test failed\n$")
		r.wantRan("install", "lint", "test")
	}
}

func TestGateNamesFlakyTests(t *testing.T) {
	r := newRepository(t)
	r.mock("test", `rm mock/test; printf -- '--- FAIL: TestA (1s)\nFAIL\nFAIL\tkaasd/a\t1s\npanic: x\nFAIL\tkaasd/b\t1s\nFAIL\n'; exit 1`)
	r.mock("integration", "rm mock/integration; exit 1")
	r.mock("smoke", "rm mock/smoke; echo 'FAIL  java: group'; exit 1")
	r.run(".ci/run", 0, `passed in \d+s\nFLAKY TestA\nFLAKY kaasd/b\nFLAKY make integration\nFLAKY java: group\n$`)
}

func TestReleaseNeedsEachSuiteOnTheCodeThatShips(t *testing.T) {
	r := newRepository(t)
	r.run(".ci/check-passed --release", 1)
	r.run("echo '## 1.0.0' >CHANGELOG.md; .ci/full && .ci/run", 0, "every suite of .ci/full has passed")

	r.mock("race", "rm mock/race; exit 1")
	r.mock("tls", "rm mock/tls; exit 1")
	r.run("SUITES='race tls rates' .ci/full", 1, "suite rates", "these suites failed: race tls\n")
	r.run(".ci/run", 1, `SUITES="race tls" .ci/full`, "## Unreleased")

	r.run("touch internal/a_test.go internal/testdata/b README.md; git add .; git commit -qm tests", 0)
	r.run("SUITES='race tls' .ci/full && .ci/run", 0)

	r.run("echo x >internal/a.go; git commit -qam product; SUITES=groups .ci/full", 0)
	r.run(".ci/run", 1, "have not passed on this code: race clients ")
	r.run("SUITES=typo .ci/full", 2, "typo is not a suite")
	r.run("SUITES=race .ci/full; rm scripts/e2e.sh; .ci/check-passed", 127)
}

func TestFullRunRecordsOnlyCommittedCode(t *testing.T) {
	for name, c := range map[string]struct{ before, during string }{
		"an edit":              {before: "echo x >internal/a.go"},
		"a new file":           {before: "touch internal/b.go", during: "rm internal/b.go"},
		"a new file meanwhile": {during: "touch internal/b.go"},
		"a commit meanwhile":   {during: "git rm -q internal/a.go; git commit -qm second"},
		"an undone edit":       {during: "sleep 1; echo x >internal/a.go; git checkout -q internal"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			r.run(c.before, 0)
			r.mock("race", c.during)
			r.run("SUITES=race .ci/full; [ ! -e .ci/passed ]", 0, ".ci/passed stays as it is")
		})
	}
}
