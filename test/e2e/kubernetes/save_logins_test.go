//go:build e2e

package kubernetes

import (
	"os"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestSaveLoginsKeepsLostLogins(t *testing.T) {
	const (
		alice    = `{"metadata": {"name": "alice"}, "data": {"password": "first"}}`
		bob      = `{"metadata": {"name": "bob"}, "data": {"password": "second"}}`
		newAlice = `{"metadata": {"name": "alice"}, "data": {"password": "third"}}`
	)
	dir := t.TempDir()
	script := "kubectl() { cat secrets.json; }\n" + harness.RepositoryFile(t, "deploy/helm/backup/save-logins.sh")
	for _, step := range []struct {
		name, secrets, want string
		refused             bool
	}{
		{"no user yet", "", `"items": []`, false},
		{"first user", alice, "first", false},
		{"second user", alice + "," + bob, "second", false},
		{"lost namespace", "", "second", true},
		{"new installation", newAlice, "second", true},
		{"one new password", newAlice + "," + bob, "third", false},
	} {
		must(t, os.WriteFile(dir+"/secrets.json", []byte(`{"items": [`+step.secrets+`]}`), 0o600))
		cmd := harness.Command("sh", "-c", script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if (err != nil) != step.refused || strings.Contains(string(out), "nothing was saved") != step.refused {
			t.Errorf("%s: got %q and error %v, want a refusal: %t", step.name, out, err, step.refused)
		}
		if saved := string(readFile(t, dir+"/logins.json")); !strings.Contains(saved, step.want) {
			t.Errorf("%s: got %s, want %s in it", step.name, saved, step.want)
		}
	}
}
