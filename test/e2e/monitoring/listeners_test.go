//go:build e2e

package monitoring

import (
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

// The broker of kaasd init gets each pair of listeners. The operator has a client file for the first
// SASL listener, or else for SSL. With a file for the other one, the address below the command works.
func TestUICommandForEachPairOfListeners(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := certificatetest.NewAuthority(t, "test CA")
	caFile := writeFile(t, dir, "ca.crt", string(ca.Cert))
	cert, key := ca.Issue(t, pkix.Name{CommonName: "broker"}, nil).Write(t, t.TempDir())
	harness.Run(t, harness.Command(harness.Binary(t), "init", dir, "--tls-cert", cert, "--tls-key", key, "--tls-ca", caFile))
	overTLS, err := os.ReadFile(filepath.Join(dir, "admin.properties"))
	must(t, err)
	withoutTLS := regexp.MustCompile(`(?m)^ssl\.(.*\\\n)*.*\n`).ReplaceAllString(string(overTLS), "")
	operator := ca.Issue(t, pkix.Name{CommonName: "operator"}, nil)
	keystore := writeFile(t, dir, "operator.pem", string(operator.Key)+string(operator.Cert))
	clientFiles := map[string]string{
		"SASL_SSL":       string(overTLS),
		"SASL_PLAINTEXT": strings.ReplaceAll(withoutTLS, "SASL_SSL", "SASL_PLAINTEXT"),
		"SSL": fmt.Sprintf("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=%s\n"+
			"ssl.keystore.type=PEM\nssl.keystore.location=%s\n", caFile, keystore),
	}

	b := harness.RunSingleNode(t)
	browser := openBrowser(t, b, "listeners.mjs", "http://"+b.HTTP+"/ui/")
	protocols := []string{"SASL_SSL", "SASL_PLAINTEXT", "SSL", "PLAINTEXT"}
	for _, first := range protocols {
		for _, second := range protocols {
			if first == second {
				continue
			}
			b.Kill()
			b.Flags = []string{
				"--config", filepath.Join(dir, "kaasd.yaml"), "--super-users=User:admin;User:CN=operator",
				"--listeners", fmt.Sprintf("%s://%s,%s://%s", first, b.Address, second, harness.FreeAddress()),
			}
			if first == "SSL" || second == "SSL" {
				b.Flags = append(b.Flags, "--tls-client-ca-file", caFile, "--ssl-client-auth=required")
			}
			must(t, b.Start())
			logins := slices.DeleteFunc([]string{first, second}, func(p string) bool { return p == "PLAINTEXT" })
			if logins[0] == "SSL" {
				slices.Reverse(logins)
			}
			writeFile(t, browser.dir, "admin.properties", clientFiles[logins[0]])
			step := "oneLogin"
			if len(logins) == 2 {
				writeFile(t, browser.dir, logins[1]+".properties", clientFiles[logins[1]])
				step = "twoLogins"
			}
			if !t.Run(first+","+second, func(t *testing.T) { browser.check(t, step) }) {
				return
			}
		}
	}
}

func TestUICommandOfDemo(t *testing.T) {
	t.Parallel()
	binary := harness.Binary(t)
	cmd := harness.Command(binary, "demo", "--serve")
	temporary := filepath.Join(t.TempDir(), "it's a $dir")
	must(t, os.Mkdir(temporary, 0o700))
	cmd.Env = append(cmd.Env, "TMPDIR="+temporary)
	demo := start(t, cmd)
	must(t, demo.WaitForOutput("/ui/\n"))
	url := regexp.MustCompile(`http://\S+/ui/`).FindString(demo.Output())
	openBrowser(t, &harness.Broker{Binary: binary}, "listeners.mjs", url).check(t, "demo")
}
