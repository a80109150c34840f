package cli

import (
	"crypto/x509/pkix"
	"fmt"
	"path/filepath"
	"testing"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/server"
)

// With one namespace, an operator sees the same tenants as a member.
func TestCommandsTellAnOperatorFromAMemberOfTheOnlyNamespace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := certificatetest.NewAuthority(t, "ca")
	caFile := writeFile(t, string(ca.Cert))
	cert, key := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil).Write(t, t.TempDir())
	mustRun(t, nil, "init", dir, "--tls-cert", cert, "--tls-key", key, "--tls-ca", caFile)
	b := brokertest.Start(t, initialized(t, dir), func(c *broker.Config) {
		c.Listeners = append(c.Listeners, server.Listener{Name: "SSL", Protocol: server.SSL, Address: "127.0.0.1:0", Host: "127.0.0.1"})
		c.TLS.ClientAuth = certificate.Required
		c.TLS.Files.ClientCA = caFile
		c.Access.SuperUsers = append(c.Access.SuperUsers, "User:CN=root", "User:a.root")
	})
	operator := sharedBroker{t: t, dir: dir, address: b.SASLSSL, login: filepath.Join(dir, "admin.properties")}
	withCertificate := func(name string) sharedBroker {
		cert, key := ca.Issue(t, pkix.Name{CommonName: name}, nil).Write(t, t.TempDir())
		text := fmt.Sprintf("security.protocol=SSL\nssl.ca.location=%s\nssl.certificate.location=%s\nssl.key.location=%s\n",
			caFile, cert, key)
		return sharedBroker{t: t, dir: dir, address: b.SSL, login: writeFile(t, text)}
	}
	operator.must("tenant create a --namespace --users a,a.*,CN=app --admins a --client-properties DIR/a.properties")
	operator.must("topic create a.t")
	operator.want("tenant describe", "user admin, on", "no tenant of its own")

	copyFrom := func(source sharedBroker) string {
		return "topic copy t --tenant a --to u --dry-run --from-bootstrap " + source.address + " --from-command-config " + source.login
	}
	for _, member := range []sharedBroker{operator.as("a"), withCertificate("app")} {
		member.want(copyFrom(operator), `a\.t to u:`)
		operator.wantError(copyFrom(member), exit.Usage, "inside a namespace, use --all")
		member.want("tenant describe", `prefix +a\.`)
	}
	operator.want(copyFrom(operator), `a\.t to a\.u:`)
	for _, superUser := range []sharedBroker{operator.addUser("a.root"), withCertificate("root")} {
		superUser.want(copyFrom(superUser), `a\.t to a\.u:`)
		superUser.want("tenant describe", `prefix +a\.`)
	}
}
