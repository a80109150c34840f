package main

import (
	"os"
	"strings"
	"testing"
)

func TestLinuxOnlySymbolInATestFailsForDarwin(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":    "module m",
		"m_test.go": `package m; import "syscall"; func f() { _ = syscall.EPOLLIN }`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := check("linux/arm64", "."); err != nil {
		t.Errorf("got %v for Linux, want no error", err)
	}
	const want = "undefined: syscall.EPOLLIN"
	if err := check("darwin/arm64", "."); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
