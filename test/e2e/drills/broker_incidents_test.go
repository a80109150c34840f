//go:build e2e && linux

package drills

import (
	"context"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"golang.org/x/sys/unix"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/auth/oauth/oauthtest"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

var brokerIncidents = []incident{
	{
		name:     "a broker is killed",
		cause:    func(d *drill) func() { d.Kill(); return d.start },
		symptoms: isZero("up"),
		fires:    []string{`KaasdDown{instance!=""}`},
	},
	{
		name: "the pods are gone",
		cause: func(d *drill) func() {
			d.kill()
			for _, b := range d.brokers {
				d.deletePod(b)
			}
			return func() {
				d.start()
				for _, b := range d.brokers {
					d.createPod(b)
				}
			}
		},
		fires: []string{`KaasdDown{service="kaasd-headless"}`},
	},
	{
		name: "a broker is killed every three minutes",
		cause: func(d *drill) func() {
			for range 3 {
				d.Kill()
				d.start()
				d.hold(3, anyPhase)
			}
			return nil
		},
		fires: []string{"KaasdRestarting"}, within: 7,
	},
	{
		name: "the recovery hangs", place: singleNode,
		cause: func(d *drill) func() {
			d.Kill()
			checkpoint := filepath.Join(d.DataDir, "checkpoint")
			harness.Must(d.t, os.RemoveAll(checkpoint))
			harness.Must(d.t, unix.Mkfifo(checkpoint, 0o600)) // opening it blocks, as on a disk that does not respond
			return d.startSlowly(func() { harness.Must(d.t, os.WriteFile(checkpoint, nil, 0o600)) })
		},
		symptoms: isZero("kaasd_ready"),
		fires:    []string{"KaasdNotReady"},
		panels:   map[string]string{"Ready": "== 0"},
	},
	{
		name: "a certificate expires",
		configure: func(d *drill) {
			cert, key := d.issueCertificate(365 * 24 * time.Hour)
			for _, b := range d.brokers {
				b.LoginAddress = harness.FreeAddress()
				listeners := "PLAINTEXT://" + b.Address + ",SASL_PLAINTEXT://" + b.LoginAddress + ",SSL://" + harness.FreeAddress()
				b.Flags = append(b.Flags, "--listeners", listeners, "--tls-cert-file", cert, "--tls-key-file", key)
			}
		},
		cause: func(d *drill) func() {
			d.issueCertificate(170 * time.Second) // the recording's minutes pass sooner
			return func() { d.issueCertificate(365 * 24 * time.Hour) }
		},
		symptoms: below(float64(time.Now().AddDate(0, 1, 0).Unix()), "kaasd_tls_certificate_not_after_timestamp_seconds"),
		fires:    []string{"KaasdCertificateExpired"},
	},
	{
		name:      "a handler has a bug",
		configure: func(d *drill) { soak.Only(d.t) }, // it builds another binary
		cause: func(d *drill) func() {
			correct, faulty := d.Binary, buildWithBug(d.t)
			d.whileStopped(func() { d.Binary = faulty })
			admin := kadm.NewClient(d.connect("admin"))
			stop := d.repeat(func(ctx context.Context) { _, _ = admin.ListGroups(ctx) })
			return func() {
				stop()
				d.whileStopped(func() { d.Binary = correct })
			}
		},
		symptoms: rises(0, `kaasd_request_errors_total error="UNKNOWN_SERVER_ERROR"`),
		fires:    []string{"KaasdHandlerErrors"},
	},
	providerIsDown(),
	brokenFile("credentials", "--credentials-file", `{"version": 1, "users": []}`, "KaasdCredentialsReloadFailing"),
	brokenFile("quota_policy", "--quota-policy-file", "version: 1", "KaasdQuotaPolicyReloadFailing"),
	{
		name: "clients retry a wrong password", place: singleNode,
		cause: func(d *drill) func() {
			client := d.connect("old", kgo.SASL(plain.Auth{User: member, Pass: "outdated"}.AsMechanism()))
			return d.repeat(func(ctx context.Context) { _ = client.Ping(ctx) })
		},
		symptoms: rises(1.5, `kaasd_authentications_total result="failure"`).and(followsClock(lastDenied)),
		fires:    []string{`KaasdClientDenied{user="app",reason="login"}`},
		later:    []string{"KaasdAuthenticationFailures"},
	},
	{
		name: "a team's exporter stops", place: singleNode,
		cause: func(d *drill) func() {
			d.exporter.Kill()
			return func() { d.export(d.exporterAddress) }
		},
		symptoms: isZero("up"),
		fires:    []string{`KaasdTeamMetricsMissing{instance!=""}`}, within: 6,
	},
}

// buildWithBug returns a binary whose ListGroups meets an error without a code. No known request causes one.
func buildWithBug(t *testing.T) string {
	const handler = "internal/handlers/groupapi/list_groups.go"
	signature := regexp.MustCompile(`(?m)^func ListGroups\(c \*request\.Call, .*\{\n`)
	source := readShipped(t, handler)
	if !signature.Match(source) {
		t.Fatalf("cannot plant the bug: no line of %s matches %s", handler, signature)
	}
	source = signature.ReplaceAll(source, []byte("${0}c.Code(bug{})\n"))
	source = append(source, "type bug struct{}\nfunc (bug) Error() string { return `a bug` }\n"...)
	dir := t.TempDir()
	changed, overlay, binary := filepath.Join(dir, "handler.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "kaasd")
	harness.Must(t, os.WriteFile(changed, source, 0o600))
	harness.Must(t, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, filepath.Join(harness.Root(), handler), changed), 0o600))
	// A build with an empty cache can outlast harness.Timeout.
	if out, err := harness.Command("go", "build", "-ldflags=-s", "-overlay", overlay, "-o", binary, "kaasd/cmd/kaasd").CombinedOutput(); err != nil {
		t.Fatalf("build kaasd: %v\n%s", err, out)
	}
	return binary
}

// startSlowly starts the first broker, which gets ready only after release has been called.
func (d *drill) startSlowly(release func()) (finish func()) {
	started := make(chan error, 1)
	go func() { started <- d.Start() }()
	return func() {
		release()
		harness.Must(d.t, <-started)
	}
}

func (d *drill) issueCertificate(lifetime time.Duration) (cert, key string) {
	valid := certificatetest.Valid(time.Now().Add(-time.Hour), time.Now().Add(lifetime))
	return certificatetest.NewAuthority(d.t, "test CA").Issue(d.t, pkix.Name{CommonName: "broker"}, nil, valid).Write(d.t, d.dir)
}

func providerIsDown() incident {
	return incident{
		name: "a broker starts while the identity provider is down",
		cause: func(d *drill) func() {
			var up atomic.Bool
			keys := oauthtest.NewSigner(d.t).JWKS
			provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if !up.Load() {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				w.Write(keys)
			}))
			d.t.Cleanup(provider.Close)
			d.whileStopped(func() {
				d.addFlags("--sasl-enabled-mechanisms=PLAIN,OAUTHBEARER", "--sasl-oauthbearer-jwks-endpoint-url", provider.URL,
					"--sasl-oauthbearer-expected-issuer=provider", "--sasl-oauthbearer-expected-audience=kafka")
			})
			return func() { up.Store(true) }
		},
		symptoms: isZero("kaasd_oauth_signing_keys"),
		fires:    []string{"KaasdJWKSNotLoaded"},
		later:    []string{"KaasdJWKSRefreshFailing"},
		may:      []string{"KaasdClusterBrokersDiffer"},
	}
}

func brokenFile(kind, flag, content, alert string) incident {
	return incident{
		name: "the " + kind + " file is broken", place: singleNode,
		configure: func(d *drill) { d.addFlags(flag, d.writeFile(kind, content)) },
		cause: func(d *drill) func() {
			d.writeFile(kind, "{")
			return func() { d.writeFile(kind, content) }
		},
		symptoms: isZero("kaasd_" + kind + "_last_reload_successful"),
		fires:    []string{alert},
	}
}
