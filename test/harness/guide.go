package harness

import (
	"net/url"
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

// RepositoryFile returns the text of a script or example that the manual names, such as "deploy/backup/restic.sh".
func RepositoryFile(t testing.TB, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(Root(), name))
	Must(t, err)
	return string(content)
}

// GraphOfREADME returns the expression in the README's link to Prometheus.
func GraphOfREADME(t testing.TB) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(Root(), "README.md"))
	Must(t, err)
	match := regexp.MustCompile(`\(http://localhost:9090/graph\?g0\.expr=([^&]+)`).FindSubmatch(content)
	if match == nil {
		t.Fatal("the README has no link to a graph")
	}
	expr, err := url.QueryUnescape(string(match[1]))
	Must(t, err)
	return expr
}
