//go:build e2e

package stores

import (
	"errors"
	"os"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/etcd"
	"kaasd/test/harness"
)

func TestEtcdPasswords(t *testing.T) { onEach(t, harness.EtcdVersions, testEtcdPasswords) }

func testEtcdPasswords(t *testing.T, version string) {
	servers := harness.RunEtcdVersion(t, version, 1, noSync, "--auth-token-ttl=1", "--bcrypt-cost=4")
	o := etcd.Options{Endpoints: servers.Endpoints(), Prefix: "kaasd", Timeout: time.Hour, User: "kaasd", PasswordFile: tempFile(t, "first\n")}
	core, warnings := observer.New(zap.WarnLevel)
	s, err := etcd.Connect(t.Context(), o, zap.New(core), nil)
	harness.Must(t, err)
	defer s.Close()
	if warnings.FilterMessageSnippet("etcdctl auth enable").Len() != 1 {
		t.Errorf("got the warnings %v, want one that etcd needs no password", warnings.All())
	}
	lease, err := s.Grant(t.Context(), time.Hour)
	harness.Must(t, err)
	wantAccess := func(when string) {
		t.Helper()
		last := eventuallyWrite(t, s)
		time.Sleep(2100 * time.Millisecond) // etcd drops expired tokens once a second
		for _, err := range s.Watch(t.Context(), "", last-1) {
			if err := errors.Join(err, s.Renew(t.Context(), lease)); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			break
		}
	}

	root := servers.RequirePasswords(t, "kaasd", "first")
	if _, err := s.Txn(t.Context(), write); err != nil {
		t.Errorf("the first write after authentication was enabled: %v", err)
	}
	wantAccess("with an expired token")
	for want, change := range map[string]func(*etcd.Options){
		"check cluster.etcd.user and cluster.etcd.password.file": func(o *etcd.Options) { o.PasswordFile = tempFile(t, "wrong") },
		"cluster.etcd.user, or else":                             func(o *etcd.Options) { o.User = "" },
		"access to cluster.prefix":                               func(o *etcd.Options) { o.Prefix = "other" },
	} {
		changed := o
		change(&changed)
		_, err := etcd.Connect(t.Context(), changed, zap.NewNop(), nil)
		checkError(t, err, want)
	}

	_, err = root.UserChangePassword(t.Context(), "kaasd", "second")
	harness.Must(t, err)
	_, err = kv.Read(t.Context(), s, "a")
	checkError(t, err, "cluster.etcd.password.file")
	harness.Must(t, os.WriteFile(o.PasswordFile, []byte("second"), 0o600))
	servers.Members[0].Kill()
	harness.Must(t, servers.Members[0].Start())
	wantAccess("after a new password and a restart")
}
