//go:build e2e

package packages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// report is a made-up vulnerability in the versions of crypto/tls before the given one.
const report = `{"id": "GO-0000-0001", "summary": "made up", "database_specific": {"url": "none"}, "affected": [{
	"package": {"name": "stdlib", "ecosystem": "Go"},
	"ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}, {"fixed": %q}]}],
	"ecosystem_specific": {"imports": [{"path": "crypto/tls", "symbols": ["Conn.Read"]}]}}]}`

// checkVulncheck checks that scripts/vulncheck.sh looks at both programs and at an archive.
func checkVulncheck(t *testing.T, archive string) {
	vulncheck := func(database string) (string, int) {
		cmd := harness.Command("env", "VULNDB="+database, filepath.Join(harness.Root(), "scripts/vulncheck.sh"), archive)
		out, _ := cmd.CombinedOutput() // the exit code tells a failure
		return string(out), cmd.ProcessState.ExitCode()
	}
	for fixed, want := range map[string]struct{ code, findings int }{"1.1.0": {0, 0}, "1.999.0": {3, 3}} {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/GO-0000-0001.json", fmt.Appendf(nil, report, fixed), 0o600))
		out, code := vulncheck("file://" + dir)
		if code != want.code || strings.Count(out, ": GO-0000-0001") != want.findings {
			t.Errorf("fixed in %s: got exit code %d, want %+v:\n%s", fixed, code, want, out)
		}
		expect(t, out, "== kaasd, built with go1.", "== kaasd-sync, ", "== "+strings.TrimSuffix(filepath.Base(archive), ".tar.gz"))
	}

	// What the real reports find depends on the day.
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	out, code := vulncheck(broken.URL)
	if dated := regexp.MustCompile(`golang.org/x/vulndb, of 20\d\d-\d\d-\d\d`); !dated.MatchString(out) || code != 0 && code != 3 {
		t.Errorf("without the web service: got exit code %d, want 0 or 3, and the date of the copy:\n%s", code, out)
	}
}
