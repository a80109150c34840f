package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// ShellBlock returns the first shell block that contains text, from a page such as "docs/backup.md".
func ShellBlock(t testing.TB, page, text string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(Root(), page))
	Must(t, err)
	for _, match := range shellBlock.FindAllStringSubmatch(string(content), -1) {
		if strings.Contains(match[1], text) {
			return match[1]
		}
	}
	t.Fatalf("%s has no commands with %q", page, text)
	return ""
}
