//go:build e2e && linux

package teamtools

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/creack/pty"

	"kaasd/test/harness"
)

const guide = "test/e2e/teamtools/README.md"

// installTools puts the tools into PATH. "tofu init" finds the provider in a directory.
func installTools(t *testing.T) {
	home := t.TempDir()
	provider := home + "/providers/registry.opentofu.org/mongey/kafka/0.13.1/linux_" + runtime.GOARCH
	for link, target := range map[string]string{
		provider + "/terraform-provider-kafka": harness.Cache("kafka-provider/terraform-provider-kafka"),
		home + "/bin/tofu":                     harness.Cache("opentofu/bin/tofu"),
		home + "/bin/kaskade":                  harness.Cache("kaskade/bin/kaskade"),
		home + "/bin/kaasd":                    harness.Binary(t),
	} {
		harness.Must(t, os.MkdirAll(filepath.Dir(link), 0o755))
		harness.Must(t, os.Symlink(target, link))
	}
	config := fmt.Sprintf("provider_installation {\n  filesystem_mirror { path = %q }\n}\n", home+"/providers")
	harness.Must(t, os.WriteFile(home+"/tofurc", []byte(config), 0o600))
	for name, value := range map[string]string{
		"PATH": home + "/bin:" + os.Getenv("PATH"), "HOME": home, "XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home,
		"TF_CLI_CONFIG_FILE": home + "/tofurc", "TF_CLI_ARGS": "-no-color", "CHECKPOINT_DISABLE": "1", "TERM": "xterm-256color",
	} {
		t.Setenv(name, value)
	}
}

// team is the shell of a tenant's admin, in a directory with its login.
type team struct {
	t         *testing.T
	name, dir string
}

// steps returns a shell block of the guide, with the team's name in place of the example's.
func (m team) steps(text string) string {
	return strings.ReplaceAll(harness.ShellBlock(m.t, guide, text), "shop", m.name)
}

func (m team) command(script string) *exec.Cmd {
	cmd := harness.Command("bash", "-euo", "pipefail", "-c", strings.ReplaceAll(script, "TEAM", m.name))
	cmd.Dir = m.dir
	return cmd
}

// try runs a script. It follows the guide's advice for the provider's occasional error.
func (m team) try(script string) (output string, err error) {
	for range 3 {
		var raw []byte
		raw, err = m.command(script).CombinedOutput()
		output = string(raw)
		if err == nil || !strings.Contains(output, "broker not connected") {
			break
		}
		m.t.Logf("%s: repeating after %s", m.name, output)
		script = regexp.MustCompile(`(?m)^kaasd user add .*\n`).ReplaceAllString(script, "")
	}
	return output, err
}

// run runs a script that must succeed, and whose output must match each pattern.
func (m team) run(script string, patterns ...string) string {
	m.t.Helper()
	output, err := m.try(script)
	if err != nil {
		m.t.Fatalf("%s: %s: %v\n%s", m.name, script, err, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			m.t.Errorf("%s: %s: no match for %s in:\n%s", m.name, script, pattern, output)
		}
	}
	return output
}

func (m team) expectFailure(script, want string) {
	m.t.Helper()
	if output, err := m.try(script); err == nil || !strings.Contains(output, want) {
		m.t.Errorf("%s: %s: got error %v and\n%s\nwant a failure with %q", m.name, script, err, output, want)
	}
}

// openConsole starts a command in a terminal. The process's output is all that it has drawn.
func (m team) openConsole(line string) *harness.Process {
	master, terminal, err := pty.Open()
	harness.Must(m.t, err)
	harness.Must(m.t, pty.Setsize(master, &pty.Winsize{Rows: 40, Cols: 200}))
	cmd := m.command("exec " + line)
	cmd.Stdin, cmd.Stdout = terminal, terminal
	console, err := harness.Start(cmd) // Textual draws on standard error
	harness.Must(m.t, err)
	go func() { _, _ = io.Copy(io.Discard, master) }()
	m.t.Cleanup(func() {
		console.Kill()
		terminal.Close()
		master.Close()
	})
	return console
}
