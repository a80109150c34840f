//go:build e2e

package monitoring

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeFile atomically replaces a file in dir and returns its path.
func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path+".new", []byte(content), 0o600))
	must(t, os.Rename(path+".new", path))
	return path
}

// start runs cmd until the test ends.
func start(t *testing.T, cmd *exec.Cmd) *harness.Process {
	t.Helper()
	p, err := harness.Start(cmd)
	must(t, err)
	t.Cleanup(p.Kill)
	return p
}

// browser is headless Chromium, controlled by browser/driver.mjs.
type browser struct {
	driver *harness.Process
	steps  io.Writer
	dir    string // in which the commands of the page run
}

// openBrowser opens url until the test ends. module is the file in browser/ that has the steps.
func openBrowser(t *testing.T, b *harness.Broker, module, url string) *browser {
	t.Helper()
	chromium, err := exec.LookPath("chromium")
	must(t, err)
	cmd := harness.Command("node", "browser/driver.mjs", chromium, module, url)
	dir := t.TempDir()
	cmd.Env = append(cmd.Env, "NODE_PATH="+harness.Cache("browser", "node_modules"), "BINARY="+b.Binary, "COMMAND_DIR="+dir)
	steps, err := cmd.StdinPipe()
	must(t, err)
	driver := start(t, cmd)
	t.Cleanup(func() {
		steps.Close()
		_ = driver.Wait() // check has reported any failure
	})
	return &browser{driver, steps, dir}
}

// check runs each step as a subtest. A failure ends the test, because steps build on each other.
func (b *browser) check(t *testing.T, steps ...string) {
	t.Helper()
	for _, step := range steps {
		passes := func() int { return strings.Count(b.driver.Output(), "passed "+step+"\n") }
		before := passes() // a step can run more than once
		fmt.Fprintln(b.steps, step)
		if !t.Run(step, func(t *testing.T) { must(t, b.driver.WaitUntil(func() bool { return passes() > before })) }) {
			t.FailNow()
		}
	}
}
