package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/config"
	"kaasd/test/harness"
)

// bundle collects the files of a debug bundle and checks that none is missing.
func (l *leakTest) bundle() {
	l.write("http.txt", "http-password-1618")
	out := l.output("debug", "bundle", "bundle.tgz", "--data-dir=data", "--cpu-profile=50ms",
		"--http=http://"+l.address["http"], "--http-user=prom", "--http-password-file=http.txt")
	if !strings.Contains(out, ", 0 missing") {
		l.t.Errorf("debug bundle: %s", out)
	}
	l.outputs["bundle"] = unpack(l.t, l.path("bundle.tgz"))
	if sum := fmt.Sprintf("%x", sha256.Sum256([]byte(l.read("credentials.json")))); strings.Contains(l.outputs["bundle"], sum) {
		l.t.Error("the bundle has the checksum of the credentials file")
	}
}

// unpack returns the content of an archive, with its profiles decompressed.
func unpack(t *testing.T, name string) string {
	data, err := os.ReadFile(name)
	harness.Must(t, err)
	outer, err := gzip.NewReader(bytes.NewReader(data))
	harness.Must(t, err)
	var all strings.Builder
	for archive := tar.NewReader(outer); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return all.String()
		}
		harness.Must(t, err)
		var content io.Reader = archive
		if strings.HasSuffix(header.Name, ".pprof") {
			content, err = gzip.NewReader(archive)
			harness.Must(t, err)
		}
		_, err = io.Copy(&all, content)
		harness.Must(t, err)
	}
}

func TestBundleOmitsSecretSettings(t *testing.T) {
	t.Parallel()
	const secret = "planted-4711"
	variables := []string{
		"UNRELATED=" + secret,
		"KAASD_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=https://127.0.0.1:1/keys?token=" + secret,
		"KAASD_CLUSTER_S3_ENDPOINT=https://" + secret + ":" + secret + "@127.0.0.1:1",
		`KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=org.apache.kafka.common.security.plain.PlainLoginModule required user_a="` + secret + `";`,
	}
	for _, s := range config.Settings() {
		if s.Secret {
			variables = append(variables, s.Variable()+"="+secret)
		}
	}
	loaded := 0
	for _, variable := range variables { // one at a time, because some are invalid alone
		dir := t.TempDir()
		cmd := harness.Command("kaasd", "debug", "bundle", "b.tgz", "--cpu-profile=0s")
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, variable, "KAASD_HTTP_LISTEN=", "KAASD_LISTENERS=SASL_PLAINTEXT://127.0.0.1:0", "KAASD_SASL_ENABLED_MECHANISMS=PLAIN")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", variable, err, out)
		}
		content := unpack(t, dir+"/b.tgz")
		if strings.Contains(content, secret) {
			t.Errorf("the bundle has the secret of %s", variable)
		}
		if strings.Contains(content, "[hidden]") {
			loaded++
		}
	}
	if loaded < len(variables)/2 {
		t.Errorf("only %d of %d bundles have a hidden setting", loaded, len(variables))
	}
}

func TestBundleOfARunningBrokerOmitsSecretSettings(t *testing.T) {
	t.Parallel()
	const secret = "planted-4711-planted-4711-planted-4711"
	dir := t.TempDir()
	file := "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"" + secret + "\";\n"
	for _, s := range config.Settings() {
		if s.Secret && s.Key != "ssl.keystore.key" { // that one must be valid PEM
			file += s.Key + "=" + secret + "\n"
		}
	}
	harness.Must(t, os.WriteFile(dir+"/server.properties", []byte(file), 0o600))
	p, addresses, err := startBroker(dir, "--config=server.properties", "--listeners=SASL_PLAINTEXT://127.0.0.1:0", "--sasl-enabled-mechanisms=PLAIN",
		"--sasl-oauthbearer-jwks-endpoint-url=https://127.0.0.1:1/keys?token="+secret)
	harness.Must(t, err)
	defer p.Kill()
	mustRun(t, "debug", "bundle", dir+"/b.tgz", "--data-dir", dir+"/data", "--http", "http://"+addresses["http"], "--cpu-profile=0s")
	content := unpack(t, dir+"/b.tgz")
	for _, want := range []string{"keys?[hidden]", "kaasd ready", "goroutine profile", `"missing": []`} {
		if !strings.Contains(content, want) {
			t.Errorf("the bundle lacks %q", want)
		}
	}
	if strings.Contains(content, secret) {
		t.Error("the bundle has the secret")
	}
}

func TestBundleHasEveryListing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, addresses, err := startBroker(dir, "--listeners=PLAINTEXT://127.0.0.1:0")
	harness.Must(t, err)
	defer p.Kill()
	url := "http://" + addresses["http"]
	mustRun(t, "debug", "bundle", dir+"/b.tgz", "--data-dir", dir+"/data", "--http", url, "--cpu-profile=0s")
	content := unpack(t, dir+"/b.tgz")

	resp, err := http.Get(url)
	harness.Must(t, err)
	defer resp.Body.Close()
	index, err := io.ReadAll(resp.Body)
	harness.Must(t, err)
	routes := regexp.MustCompile(`/v1/(\S+)`).FindAllStringSubmatch(string(index), -1)
	if len(routes) == 0 {
		t.Fatalf("no routes in:\n%s", index)
	}
	for _, route := range routes {
		name := strings.ReplaceAll(route[1], "/", "-") + ".json"
		needsInput := []string{"quotas/resolve", "quotas/effects", "quotas/review-draft", "quotas/forecast"}
		want := !slices.Contains(needsInput, route[1]) && name != "cluster.json"
		if got := strings.Contains(content, `"`+name+`"`); got != want {
			t.Errorf("the bundle lists %s: got %t, want %t", name, got, want)
		}
	}
}
