package integration

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/test/released"
	"kaasd/test/soak"
)

// The fixture's addresses stand for those of the test's servers. Its password needs every kind
// of escape.
const (
	profileBroker   = "broker.invalid:9093"
	profileEndpoint = "http://broker.invalid:9404"
	profilePassword = `a "quoted"; back\slash=#é`
)

// TestReleasedProfiles logs in with the selected profile that each release has saved.
func TestReleasedProfiles(t *testing.T) {
	soak.NeverRaced(t)
	if r, ok := released.Recording(); ok {
		recordProfile(newProgram(t, r))
	}
	t.Parallel()
	forEachFixture(t, "profiles.zip", func(t *testing.T, f fixture) {
		current, pki := newProgram(t, released.Current), newTestPKI(t)
		credentials := filepath.Join(t.TempDir(), "credentials.json")
		current.mustRun(profilePassword, "user", "add", "alice", "--file", credentials, "--password-stdin", "--mechanism", "scram-sha-512")
		b := brokertest.Start(t, pki.listeners, func(c *broker.Config) { c.CredentialsFile = credentials })
		endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if user, password, _ := r.BasicAuth(); user != "monitor" || password != profilePassword {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}))
		defer endpoint.Close()

		home := f.extract(t)
		current.keepProfilesIn(home)
		dir := filepath.Join(home, "kaasd", "profiles")
		noErrors(t, os.Chmod(dir, 0o700), os.Chmod(filepath.Join(dir, "selected"), 0o600))
		text := string(f.files(t)["kaasd/profiles/prod.properties"])
		text = regexp.MustCompile(`/\S+/ca\.crt`).ReplaceAllLiteralString(text, pki.path("ca.crt"))
		replaceFile(t, filepath.Join(dir, "prod.properties"), text)
		expectLines(t, describeProfiles(current), f.state(t))

		address := strings.Replace(b.SASLSSL, "127.0.0.1", "localhost", 1)
		text = strings.NewReplacer(profileBroker, address, profileEndpoint, endpoint.URL).Replace(text)
		if strings.Contains(text, ".invalid") {
			t.Fatalf("the profile has an address that the test does not know:\n%s", text)
		}
		replaceFile(t, filepath.Join(dir, "prod.properties"), text)
		current.mustRun("", "topic", "list", "--bootstrap-server", address)
		current.mustRun("", "health", "--profile", "prod", "--http", endpoint.URL)
	})
}

func recordProfile(p *program) {
	t, home := p.t, p.t.TempDir()
	p.keepProfilesIn(home)
	password := filepath.Join(t.TempDir(), "password")
	replaceFile(t, password, profilePassword)
	p.mustRun("", "profile", "save", "prod", "--no-check", "--use",
		"--bootstrap-server", profileBroker, "--tls-ca", newTestPKI(t).path("ca.crt"), "--sasl-user", "alice", "--sasl-password-file", password,
		"--http", profileEndpoint, "--http-user", "monitor", "--http-password-file", password)
	writeFixture(p, "profiles", os.DirFS(home), describeProfiles(p))
}

func describeProfiles(p *program) string {
	return flattenJSON(p.t, "profile list", p.mustRun("", "profile", "list", "-o", "json"), "file")
}
