//go:build e2e && linux

package docker

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"kaasd/test/harness"
)

const registryAddress = bridgeAddress + ":5000"

// trustRegistry creates the registry's certificate, and returns its directory. Programs that start
// later trust only that certificate, so call it before the engine starts.
func trustRegistry(t *testing.T) string {
	dir := t.TempDir()
	run(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=registry",
		"-addext", "subjectAltName=IP:"+bridgeAddress, "-out", dir+"/tls.crt", "-keyout", dir+"/tls.key")
	t.Setenv("SSL_CERT_FILE", dir+"/tls.crt")
	return dir
}

// startRegistry starts a registry with TLS and a password, logs in, and puts crane and helm into PATH.
func startRegistry(t *testing.T, dir string) {
	hash, err := bcrypt.GenerateFromPassword([]byte(harness.Password), bcrypt.MinCost)
	harness.Must(t, err)
	write(t, dir+"/htpasswd", "publisher:"+string(hash)+"\n")
	write(t, dir+"/config.yml", fmt.Sprintf(`version: 0.1
log: {accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: %[1]s/data}}
auth: {htpasswd: {realm: test, path: %[1]s/htpasswd}}
http: {addr: "%[2]s", tls: {certificate: %[1]s/tls.crt, key: %[1]s/tls.key}}
`, dir, registryAddress))
	registry, err := harness.Start(exec.Command(harness.Cache("registry/usr/bin/docker-registry"), "serve", dir+"/config.yml"))
	harness.Must(t, err)
	t.Cleanup(registry.Kill)
	harness.Must(t, registry.WaitForOutput("listening on"))

	login := exec.Command("docker", "login", registryAddress, "--username=publisher", "--password-stdin")
	login.Stdin = strings.NewReader(harness.Password)
	harness.Run(t, login)

	link(t, harness.Cache("crane/bin/crane"), dir+"/bin/crane")
	link(t, harness.Cache("kubernetes/bin/helm"), dir+"/bin/helm")
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	t.Setenv("HELM_CONFIG_HOME", dir+"/helm")
	t.Setenv("HELM_CACHE_HOME", dir+"/helm")
}

// serveForBothArchitectures pushes a stand-in, which the engine can hold for only one architecture,
// and returns its new name. Both variants have the same files, so no emulator is needed.
func serveForBothArchitectures(t *testing.T, standIn, repository string) string {
	name := registryAddress + "/base/" + repository
	docker(t, "tag", standIn, name+":loaded")
	docker(t, "push", name+":loaded")
	for _, architecture := range []string{"amd64", "arm64"} {
		run(t, "crane", "mutate", name+":loaded", "--set-platform=linux/"+architecture, "--tag", name+":"+architecture)
	}
	run(t, "crane", "index", "append", "--tag", name+":both", "-m", name+":amd64", "-m", name+":arm64")
	return name + ":both"
}

// tags returns the sorted tags of a repository, without those of single architectures.
func tags(t *testing.T, repository string) string {
	t.Helper()
	output, err := try("crane", "ls", repository)
	if err != nil && strings.Contains(output, "NAME_UNKNOWN") {
		return ""
	}
	harness.Must(t, err)
	all := slices.DeleteFunc(strings.Fields(output), func(tag string) bool { return strings.HasSuffix(tag, "64") })
	slices.Sort(all)
	return strings.Join(all, " ")
}
