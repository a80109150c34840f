package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const toolsPackage = "org.apache.kafka.tools."

// Java returns the command that runs a main class or source file with QuickJVM. For a source file,
// it uses the class from scripts/clients/build.sh if that is up to date.
func Java(classPath, main string, args ...string) *exec.Cmd {
	classes := Cache("clients", "programs")
	class, isSource := strings.CutSuffix(filepath.Base(main), ".java")
	if isSource && isNewer(filepath.Join(classes, class+".class"), main) {
		classPath += ":" + classes
		main = class
	}
	return Command("java", slices.Concat(QuickJVM, []string{"-cp", classPath, main}, args)...)
}

func isNewer(name, than string) bool {
	a, errA := os.Stat(name)
	b, errB := os.Stat(than)
	return errA == nil && errB == nil && a.ModTime().After(b.ModTime())
}

// Tool returns the command for a class in org.apache.kafka.tools, such as
// ConfigCommand, which kafka-configs.sh runs. RunTool is cheaper for short commands.
func Tool(class string, args ...string) *exec.Cmd {
	return Java(KafkaClassPath(), toolsPackage+class, args...)
}

// RunTool is Run for a Tool that reads no input and ends soon. The tests of a process take turns in one JVM.
func RunTool(t testing.TB, class string, args ...string) string {
	t.Helper()
	output, err := sharedJVM.run(append([]string{toolsPackage + class}, args...))
	if err != nil {
		t.Fatalf("run %s %q: %v\n%s", class, args, err, output)
	}
	return output
}

// toolJVM runs scripts/tools/CommandLines.java, which exits when this process closes its input.
type toolJVM struct {
	mu      sync.Mutex
	process *Process
	lines   *json.Encoder
	results *json.Decoder
}

var sharedJVM toolJVM

func (j *toolJVM) start() error {
	cmd := Java(KafkaClassPath(), filepath.Join(Root(), "scripts", "tools", "CommandLines.java"))
	lines, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	results, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	j.lines, j.results = json.NewEncoder(lines), json.NewDecoder(results)
	j.process, err = Start(cmd)
	return err
}

func (j *toolJVM) run(commandLine []string) (output string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.process == nil || j.process.Exited() {
		if err := j.start(); err != nil {
			return "", err
		}
	}
	var result struct {
		Stdout, Stderr string
		Exit           int
	}
	_ = j.lines.Encode(commandLine) // if the JVM has ended, the read fails too
	if err := j.results.Decode(&result); err != nil {
		j.process.Kill()
		return "", fmt.Errorf("the JVM has ended, as it does if a tool takes 90 s: %w", j.process.withOutput(err))
	}
	if result.Exit != 0 {
		err = fmt.Errorf("exit status %d", result.Exit)
	}
	return result.Stdout + result.Stderr, err
}
