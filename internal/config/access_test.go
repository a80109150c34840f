package config

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/credstore"
)

// wantWarnings checks that a configuration has exactly one warning with each text, and no other.
func wantWarnings(t *testing.T, input []string, want ...string) {
	t.Helper()
	core, logs := observer.New(zap.WarnLevel)
	mustLoad(t, input...).Warn(zap.New(core))
	ok := logs.Len() == len(want)
	for _, text := range want {
		ok = ok && logs.FilterMessageSnippet(text).Len() == 1
	}
	if !ok {
		t.Errorf("%q: got %v, want %q", input, logs.AllUntimed(), want)
	}
}

func TestValidateNamesLockoutsOfTheDefaultAuthorizer(t *testing.T) {
	const (
		noAdmin  = "list your administrators in super.users"
		notLocal = "listener PLAINTEXT: no client without a login is a super user"
		mixed    = "--listeners=SASL_PLAINTEXT://localhost:1,PLAINTEXT://"
		allow    = `{"resource":{"type":"topic","name":"orders"},"operations":["Read"]}`
		deny     = `{"resource":{"type":"topic","name":"orders"},"operations":["Read"],"type":"deny"}`
		alter    = `{"resource":{"type":"cluster"},"operations":["AlterConfigs"]}`
	)
	user := func(name, acls string) string {
		return `{"username":"` + name + `","authType":"plain","plainPassword":"readable","acls":[` + acls + `]}`
	}
	for _, c := range []struct {
		flags       string
		users, want []string
	}{
		{"", []string{user("alice", "")}, []string{noAdmin}},
		{"", []string{user("alice", ""), user("admin", "")}, nil},
		{"", []string{user("alice", alter)}, nil},
		{"--super-users=User:alice", []string{user("alice", "")}, nil},
		{"KAFKA_CLIENT_USERS=admin KAFKA_CLIENT_PASSWORDS=a", []string{user("alice", "")}, nil},
		{"", []string{user("admin", ""), user("alice", deny), user("bob", "")}, nil},
		{"--authorizer-class-name=acl --super-users=User:bob", []string{user("alice", allow), user("bob", "")}, nil},
		{"--authorizer-class-name=acl --super-users=User:bob", []string{user("alice", allow)}, []string{"super.users names none"}},
		{"--listeners=SASL_PLAINTEXT://localhost:1,PLAINTEXT://:2", []string{user("alice", "")}, nil},
		{mixed + ":2 --advertised-listeners=PLAINTEXT://LocalHost:2", []string{user("alice", "")}, nil},
		{mixed + "[::1]:2", []string{user("alice", "")}, nil},
		{mixed + "192.0.2.5:2", []string{user("admin", "")}, []string{notLocal}},
		{mixed + "192.0.2.5:2 --advertised-listeners=PLAINTEXT://localhost:2", []string{user("admin", "")}, []string{notLocal}},
		{mixed + "localhost:2 --advertised-listeners=PLAINTEXT://proxy:2", []string{user("alice", "")}, []string{notLocal, noAdmin}},
		{mixed + "192.0.2.5:2 --super-users=User:ANONYMOUS", []string{user("alice", "")}, nil},
		{"--listeners=SASL_PLAINTEXT://localhost:1,PLAINTEXT://:2 --super-users=User:admin", []string{user("admin", "")}, nil},
	} {
		input := append(strings.Fields(c.flags), "KAASD_LISTENERS=SASL_PLAINTEXT://localhost:1", "--sasl-enabled-mechanisms=PLAIN",
			"--credentials-file=users", `users> {"version":2,"users":[`+strings.Join(c.users, ",")+`]}`)
		wantWarnings(t, input, c.want...)
	}
}

func TestDefaultsForCertificates(t *testing.T) {
	const noEntry, longer = "is rejected unless its user is in the credentials file", `a tlsCN such as "alice"`
	for _, c := range []struct {
		flags, required string
		warnings        []string
	}{
		{"", "", nil},
		{"--credentials-file=short", "certificate", []string{noEntry, longer}},
		{"--credentials-file=whole", "certificate", []string{noEntry}},
		{"--credentials-file=whole --credentials-required-for=", "", nil},
		{"--credentials-file=whole KAASD_CREDENTIALS_REQUIRED_FOR=", "", nil},
		{"--credentials-file=whole --credentials-required-for=bearer-token", "bearer-token", nil},
		{"--credentials-file=short --authorizer-class-name=acl", "", []string{longer}},
		{"--credentials-file=short --authorizer-class-name=acl --tls-client-match=subject", "", nil},
	} {
		input := append(strings.Fields(c.flags+" --listeners=SSL://:1 --tls-cert-file=c --ssl-client-auth=required --tls-client-ca-file=a"),
			"--super-users=User:alice", `short> {"users":[{"username":"alice","authType":"tls","tlsCN":"alice"}]}`,
			`whole> {"users":[{"username":"alice","authType":"tls","tlsCN":"CN=alice,O=Shop"}]}`)
		cfg := mustLoad(t, input...)
		if got := strings.Join(cfg.CredentialsRequiredFor, ","); got != c.required || cfg.TLS.Match != "subject" {
			t.Errorf("%s: got entries for %q and the match %s, want %q and subject", c.flags, got, cfg.TLS.Match, c.required)
		}
		wantWarnings(t, input, c.warnings...)
	}
}

func TestTokensAndCertificatesAdmitUnknownUsers(t *testing.T) {
	certificates := strings.Fields("--listeners=SSL://:1 --tls-cert-file=c --ssl-client-auth=required --tls-client-ca-file=a")
	for _, c := range []struct {
		input    []string
		required string
		want     bool
	}{
		{nil, "", false},
		{oauthProperties, "", true},
		{oauthProperties, "certificate", true},
		{oauthProperties, "bearer-token", false},
		{certificates, "", true},
		{certificates, "certificate", false},
	} {
		cfg := mustLoad(t, append([]string{"--credentials-required-for=" + c.required}, c.input...)...)
		if got := cfg.AdmitsUnknownUsers(); got != c.want {
			t.Errorf("%q with entries for %q: got %t, want %t", c.input, c.required, got, c.want)
		}
	}
}

func TestLoginsThatNoListenerAsksFor(t *testing.T) {
	const (
		password    = `{"username":"a","authType":"plain","plainPassword":"secret"}`
		certificate = `{"username":"b","authType":"tls","tlsCN":"b"}`
		quotaOnly   = `{"username":"c","authType":"external","quotas":{"producerByteRate":1}}`
		image       = ImageVariable + "=plain "
		ssl         = "--tls-cert-file=c --tls-key-file=k --tls-client-ca-file=ca --listeners=SSL://"
	)
	for _, c := range []struct {
		input, user string
		isOpen      bool
		remedy      string
	}{
		{image, password, true, "set listeners=SASL_PLAINTEXT://:9092"},
		{image, certificate, true, "set listeners="},
		{image + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092", password, true, "set listeners="},
		{"", password, false, "set listeners=SASL_PLAINTEXT://localhost:9092"},
		{image, quotaOnly, false, ""},
		{image + "KAFKA_LISTENERS=PLAINTEXT://:9092", password, false, ""},
		{image + "--listeners=PLAINTEXT://:9092", certificate, false, ""},
		{image + "--listener-security-protocol-map=PLAINTEXT:SASL_PLAINTEXT", password, false, ""},
		{ssl + ":1", certificate, true, "set ssl.client.auth=required"},
		{ssl + "localhost:1", certificate, false, "set ssl.client.auth=required"},
		{ssl + ":1", password, false, ""},
		{ssl + ":1 --ssl-client-auth=none", certificate, false, ""},
		{ssl + ":1 --ssl-client-auth=required", certificate, false, ""},
		{ssl + ":1 KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH=none", certificate, false, ""},
	} {
		file, _, err := credstore.Parse([]byte(`{"users":[` + c.user + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		isOpen, err := mustLoad(t, strings.Fields(c.input)...).CheckLoginsAreAsked(file)
		if isOpen != c.isOpen || (err == nil) != (c.remedy == "") || !strings.Contains(fmt.Sprint(err), c.remedy) {
			t.Errorf("%s with %s: got %t and %v, want %t and %q", c.input, c.user, isOpen, err, c.isOpen, c.remedy)
		}
	}
}
