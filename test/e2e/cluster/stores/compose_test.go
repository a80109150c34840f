//go:build e2e

package stores

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.yaml.in/yaml/v3"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/config"
	"kaasd/test/harness"
)

// This runs the etcd of teams-bucket.yaml as a process, with the guide's certificate for localhost.
func TestEtcdOfComposeAdmitsOnlyTheBroker(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), harness.FreeAddress()
	_, port, _ := net.SplitHostPort(address)
	local := strings.NewReplacer("DNS:etcd", "DNS:localhost", "etcd:2379", "localhost:"+port, "0.0.0.0:2379", address,
		"/etc/kaasd/etcd", dir, ": /data", ": "+dir+"/data")
	guide := harness.ShellBlock(t, "docs/cluster.md", "teams-bucket.yaml")
	openssl := harness.Command("sh", "-c", local.Replace(regexp.MustCompile(`openssl .*`).FindString(guide)))
	openssl.Dir = dir
	harness.Run(t, openssl)
	text, err := os.ReadFile(harness.Root() + "/deploy/compose/teams-bucket.yaml")
	harness.Must(t, err)
	var compose struct {
		Services map[string]struct{ Environment map[string]string }
	}
	harness.Must(t, yaml.Unmarshal([]byte(local.Replace(string(text))), &compose))

	peers := "http://" + harness.FreeAddress()
	cmd := harness.Command(harness.EtcdProgram("", "etcd"), noSync,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
	for name, value := range compose.Services["etcd"].Environment {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	etcd, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(etcd.Kill)

	minio := harness.RunMinIO(t)
	env := compose.Services["kaasd"].Environment
	env["KAASD_CLUSTER_S3_ENDPOINT"] = "http://" + minio.Address
	env["KAASD_CLUSTER_S3_BUCKET"] = minio.Bucket
	env["KAASD_CLUSTER_S3_CREDENTIALS_FILE"] = minio.CredentialsFile
	cfg, err := config.Load(config.Sources{Env: env})
	harness.Must(t, err)
	harness.Eventually(t, func() error {
		store, _, err := broker.Connect(t.Context(), cfg.Cluster, zap.NewNop(), nil)
		if err != nil {
			return err
		}
		defer store.Close()
		_, err = store.Txn(t.Context(), write)
		return err
	})

	get := func(scheme string, certificates ...tls.Certificate) bool {
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: certificates}}
		defer transport.CloseIdleConnections()
		resp, err := (&http.Client{Transport: transport}).Get(scheme + "://" + address + "/version")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}
	own, err := tls.LoadX509KeyPair(dir+"/etcd.crt", dir+"/etcd.key")
	harness.Must(t, err)
	foreign := certificatetest.NewAuthority(t, "etcd").Issue(t, own.Leaf.Subject, nil).TLS()
	if !get("https", own) || get("http") || get("https") || get("https", foreign) {
		t.Error("want a response only for the broker's certificate")
	}
}
