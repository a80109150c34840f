package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

// encodings returns text as different editors and shells save it.
func encodings(t *testing.T, text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{
		"BOM and CRLF": "\ufeff" + crlf, "CR": strings.ReplaceAll(text, "\n", "\r"), "UTF-16": utf16,
		"blank last line": text + "\n  \n", "no final newline": strings.TrimSuffix(text, "\n"),
	}
}

func TestLoginWithAnyEncoding(t *testing.T) {
	const password = "m\u00fcde "
	credentials := filepath.Join(t.TempDir(), "credentials.json")
	passwords := encodings(t, password+"\n")
	for user, text := range passwords {
		if code, _, stderr := runWithInput(text, nil, "user", "add", user, "--password-stdin", "--file", credentials); code != exit.OK {
			t.Fatal(stderr)
		}
	}
	b := brokertest.Start(t, func(c *broker.Config) { c.CredentialsFile = credentials })
	env := []string{"KAASD_BOOTSTRAP_SERVER=SASL_PLAINTEXT://" + b.SASL}
	for user, text := range passwords {
		mustRun(t, env, "quota", "describe", "--sasl-user", user, "--sasl-password-file", writeFile(t, text))
		properties := "security.protocol=SASL_PLAINTEXT \nsasl.mechanism=SCRAM-SHA-512\n" +
			"sasl.jaas.config=ScramLoginModule required username='" + user + "' password='" + password + "';\n"
		mustRun(t, env, "quota", "describe", "--command-config", writeFile(t, encodings(t, properties)[user]))
	}
	code, _, stderr := run(env, "quota", "describe", "--sasl-user", "CR", "--sasl-password-file", writeFile(t, password+" "))
	if code != exit.Rejected || !strings.Contains(stderr, "whitespace") {
		t.Errorf("password with an extra space: got exit %d, %q", code, stderr)
	}
}

func TestInputWithAnyEncoding(t *testing.T) {
	env := startBroker(t)
	const quotas = "Configs for ip '::1' are connection_creation_rate=1\nConfigs for client-id 'a' are producer_byte_rate=2\n"
	for _, tt := range []struct{ command, text string }{
		{"quota import --dry-run -", quotas},
		{"quota import --dry-run FILE", quotas},
		{"quota import --dry-run FILE", "{\"quotas\":[\n" + `{"entity":"{user=a}","key":"producer_byte_rate","value":1}]}`},
		{"wire --hex -", "0000000a 0012 0000\n00000001 0000\n"},
		{"user list --file FILE", "{\"users\":[\n" + `{"username":"a","authType":"tls"}]}`},
	} {
		_, want, _ := runWithInput(tt.text, env, withFile(tt.command, writeFile(t, tt.text))...)
		for name, text := range encodings(t, tt.text) {
			if code, got, stderr := runWithInput(text, env, withFile(tt.command, writeFile(t, text))...); code != exit.OK || got != want || got == "" {
				t.Errorf("%s, %s: got exit %d, %q, %q; want %q", tt.command, name, code, got, stderr, want)
			}
		}
	}
}

func TestImportEmptyDocumentRemovesNothing(t *testing.T) {
	env := startBroker(t)
	mustRun(t, env, "quota", "set", "--user=alice", "produce=1")
	if code, _, stderr := runWithInput("{}", env, "quota", "import", "-"); code != exit.OK || stderr != "nothing to change\n" {
		t.Errorf("got exit %d, %q", code, stderr)
	}
	if code, _, stderr := runWithInput("{}", env, "quota", "import", "-", "--replace", "--yes"); code != exit.Input {
		t.Errorf("with --replace: got exit %d, %q", code, stderr)
	}
	if got := mustRun(t, env, "quota", "describe"); !strings.Contains(got, "alice") {
		t.Errorf("the quota was removed: %q", got)
	}
}

func TestMissingFileNamesItsFlag(t *testing.T) {
	env := startBroker(t)
	for _, command := range []string{
		"health --http-ca", "health --http-user u --http-password-file", "quota describe --command-config",
		"quota describe --tls-ca", "quota describe --sasl-user u --sasl-password-file",
	} {
		args := strings.Fields(command)
		want := "kaasd: " + args[len(args)-1] + ": missing: no such file or directory\n"
		if code, _, stderr := run(env, append(args, "missing")...); code != exit.Input || stderr != want {
			t.Errorf("got exit %d, %q; want %q", code, stderr, want)
		}
	}
}

// Every command that gets a file of the wrong kind must name the kind and must
// not print the password in it.
func TestWrongKindOfFile(t *testing.T) {
	env := startBroker(t)
	files := map[string]string{
		"broker properties": "node.id=1\nssl.key.password=hunter2\n",
		"client properties": "security.protocol=SASL_SSL\nsasl.jaas.config=a required password=\"hunter2\";\n",
		"KafkaUser":         "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaUser\nspec:\n  password: hunter2\n  quotas:\n    producerByteRate: 1\n",
		"credentials file":  `{"users":[{"username":"a","authType":"plain","plainPassword":"hunter2"}]}`,
		"list of quotas":    "Configs for user-principal 'a' are SCRAM-SHA-512=salt=hunter2\n",
		"JAAS":              "KafkaClient {\n a required password=\"hunter2\";\n};\n",
		"PEM":               "-----BEGIN PRIVATE KEY-----\nhunter2=\n-----END PRIVATE KEY-----\n",
	}
	for kind, name := range map[string]string{"JKS": "keystore.jks", "PKCS12": "keystore.p12"} {
		data, err := os.ReadFile("../auth/certificate/testdata/stores/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[kind] = string(data)
	}
	for command, accepted := range map[string][]string{
		"quota import FILE":                    {"list of quotas"},
		"quota describe --command-config FILE": {"client properties"},
		"quota describe --tls-ca FILE":         {"JKS", "PKCS12"},
		"health --http-ca FILE":                {"JKS", "PKCS12"},
		"user list --file FILE":                {"credentials file"},
		"user add b --tls-cn b --file FILE":    {"credentials file"},
		"credentials validate FILE -o json":    {"credentials file"},
		"config validate FILE":                 {"broker properties"},

		"quota describe --sasl-user u --sasl-password-file FILE": nil,
		"health --http-user u --http-password-file FILE":         nil,
		"user add b --password-stdin --file FILE.json":           nil,
		"wire --hex -": nil,
	} {
		for kind, content := range files {
			if slices.Contains(accepted, kind) {
				continue
			}
			code, stdout, stderr := runWithInput(content, env, withFile(command, writeFile(t, content))...)
			got := stdout + stderr
			if code != exit.Input || strings.Count(got, "\n") != 1 || !strings.Contains(got, kind) || strings.Contains(strings.ToLower(got), "hunter2") {
				t.Errorf("%s with %s: got exit %d, %q", command, kind, code, got)
			}
		}
	}
}
