package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func codeBlocks(language string) *regexp.Regexp {
	return regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
}

// ShellBlock returns the first shell block that contains text, from a page such as "docs/backup.md".
func ShellBlock(t testing.TB, page, text string) string {
	t.Helper()
	return CodeBlock(t, page, "sh", text)
}

// CodeBlock is ShellBlock for any language, such as "yaml".
func CodeBlock(t testing.TB, page, language, text string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(Root(), page))
	Must(t, err)
	for _, match := range codeBlocks(language).FindAllStringSubmatch(string(content), -1) {
		if strings.Contains(match[1], text) {
			return match[1]
		}
	}
	t.Fatalf("%s has no %s block with %q", page, language, text)
	return ""
}

// ShellSection returns all shell blocks of a page's section, whose heading begins with "## ".
func ShellSection(t testing.TB, page, heading string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(Root(), page))
	Must(t, err)
	_, section, _ := strings.Cut(string(content), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var script strings.Builder
	for _, match := range codeBlocks("sh").FindAllStringSubmatch(section, -1) {
		script.WriteString(match[1])
	}
	if script.Len() == 0 {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return script.String()
}
