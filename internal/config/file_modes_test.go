package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSecretsThatEveryUserCanRead(t *testing.T) {
	const secret = "delegation.token.secret.key: hunter2hunter2hunter2hunter2hunter2\n"
	for _, tt := range []struct {
		name, settings  string
		mode, usersMode os.FileMode
		env             map[string]string
		want            string
	}{
		{name: "secret setting", settings: secret, mode: 0o644, want: "kaasd.yaml, which holds the secret delegation.token.secret.key"},
		{name: "private file", settings: secret, mode: 0o640},
		{name: "no secret", settings: "node.id: 2\n", mode: 0o644},
		{name: "secret in a variable", settings: "node.id: 2\n", mode: 0o644, env: map[string]string{"KAASD_DELEGATION_TOKEN_SECRET_KEY": strings.Repeat("hunter2", 5)}},
		{name: "credentials", settings: "node.id: 2\n", mode: 0o600, usersMode: 0o644, want: "credentials.file: every user can read"},
	} {
		dir := t.TempDir()
		file, users := filepath.Join(dir, "kaasd.yaml"), filepath.Join(dir, "users.json")
		writeWithMode(t, file, tt.settings, tt.mode)
		writeWithMode(t, users, `{"users":[]}`, tt.usersMode|0o600)
		c, err := Load(Sources{File: file, Env: tt.env, Flags: map[string]string{"credentials-file": users}, root: dir})
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		got := strings.Join(c.settingWarnings(), "\n")
		if strings.Contains(got, "every user") != (tt.want != "") || !strings.Contains(got, tt.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got warnings %q, want %q", tt.name, got, tt.want)
		}
	}
}

func writeWithMode(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil { // regardless of the umask
		t.Fatal(err)
	}
}
