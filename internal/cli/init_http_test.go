package cli

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
)

// expectHTTPLogin starts a broker with the web config that dir/kaasd.yaml names.
func expectHTTPLogin(t *testing.T, dir string) {
	t.Helper()
	cfg, err := config.Load(config.Sources{File: dir + "/kaasd.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	b := brokertest.Start(t, func(c *broker.Config) { c.HTTP.File = cfg.HTTP.File })
	address := b.HTTPAddr().String()
	password := strings.TrimSpace(contentOf(t, dir+"/http-password"))
	for login, want := range map[string]int{
		"":                        http.StatusUnauthorized,
		"kaasd:wrong@":            http.StatusUnauthorized,
		"kaasd:" + password + "@": http.StatusOK,
	} {
		resp, err := http.Get("http://" + login + address + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("login %q: got %s, want %d", login, resp.Status, want)
		}
	}
	env := []string{"KAASD_CONFIG=" + dir + "/kaasd.yaml", "KAASD_HTTP_LISTEN=" + address}
	mustRun(t, env, "health")
	mustRun(t, env, "quota", "top", "--once")
	// The password goes only to the endpoint of the local configuration.
	if code, _, stderr := run(env, "quota", "top", "--once", "--http", "http://"+address); code != exit.Rejected {
		t.Errorf("with --http: got exit %d and %q, want a rejection", code, stderr)
	}
}

func TestInitGivesAnExposedHTTPPortAPassword(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		env, flags []string
		mode       os.FileMode
	}{
		{nil, []string{"--http-listen", ":9404"}, 0o600},
		{[]string{"KAASD_IMAGE=true"}, nil, 0o640},
	} {
		dir := t.TempDir()
		out := mustRun(t, c.env, append([]string{"init", dir}, c.flags...)...)
		if !strings.Contains(out, "http-password") || strings.Contains(out, strings.TrimSpace(contentOf(t, dir+"/http-password"))) {
			t.Errorf("got %q, want the password's file, and not the password", out)
		}
		if info, err := os.Stat(dir + "/http-password"); err != nil || info.Mode() != c.mode {
			t.Errorf("got %v and %v, want the mode %v", info, err, c.mode)
		}
		expectHTTPLogin(t, dir)
	}
	dir := t.TempDir()
	mustRun(t, nil, "init", dir)
	if text := contentOf(t, dir+"/kaasd.yaml"); strings.Contains(text, "http.config.file") {
		t.Errorf("got %s, want no password on loopback", text)
	}
}

func TestInitAddsTheHTTPLoginToAConfigurationOnce(t *testing.T) {
	t.Parallel()
	for _, given := range []string{"", "chosen-beforehand\n"} {
		dir := t.TempDir()
		write := func(name, text string) {
			if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		mustRun(t, nil, "init", dir)
		before := strings.TrimSpace(strings.Replace(contentOf(t, dir+"/kaasd.yaml"), "localhost:9404", `":9404"`, 1))
		write("kaasd.yaml", before)
		if given != "" {
			write("http-password", given)
		}
		extend := func() string {
			mustRun(t, nil, "init", dir, "--keep-existing", "--http-listen", ":9404")
			return contentOf(t, dir+"/kaasd.yaml") + contentOf(t, dir+"/web.yml") + contentOf(t, dir+"/http-password")
		}
		if first, second := extend(), extend(); first != second || !strings.HasPrefix(first, before) || !strings.HasSuffix(first, given) {
			t.Errorf("got %q and then %q, want one addition to %q", first, second, before)
		}
		expectHTTPLogin(t, dir)
	}
}
