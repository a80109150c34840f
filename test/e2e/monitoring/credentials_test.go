//go:build e2e

package monitoring

import (
	"testing"

	"kaasd/test/harness"
)

func TestUINamesUsersWhoseEntryDoesNotApply(t *testing.T) {
	t.Parallel()
	const alice = `{"username": "alice", "authType": "external", "quotas": {"producer_byte_rate": 2048}}`
	dir := t.TempDir()
	path := writeFile(t, dir, "credentials.json", `{"users": [`+alice+`, {"username": "<b>bob</b>", "authType": "plian"}]}`)
	b := harness.RunWithUsers(t, 0, []string{harness.Operator}, "--credentials-file", path)
	quota := func(args ...string) {
		harness.Run(t, harness.Command(b.Binary, append(append([]string{"quota"}, args...), b.OperatorFlags(t)...)...))
	}
	quota("set", "--user", "alice", "produce=1KiB")
	browser := openBrowser(t, b, "credentials.mjs", "http://"+b.HTTP+"/ui/")
	browser.check(t, "unappliedUsers")

	quota("unset", "--user", "alice", "--all")
	writeFile(t, dir, "credentials.json", `{"users": [`+alice+`]}`)
	browser.check(t, "allApplied")
}
