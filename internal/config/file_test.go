package config

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFileEncodings(t *testing.T) {
	stock := readTestFile(t, "testdata/server.properties")
	want := mustLoad(t, "conf> "+stock)
	if len(want.Listeners) != 1 || want.DataDir != "/tmp/kraft-combined-logs" || len(want.settingWarnings()) > 0 {
		t.Fatalf("stock server.properties: got listeners %v, data.dir %q, warnings %q", want.Listeners, want.DataDir, want.settingWarnings())
	}
	for _, text := range []string{stock, strings.ReplaceAll(stock, "=", ": ")} {
		for name, encoded := range map[string]string{
			"BOM":             "\ufeff" + text,
			"CRLF":            strings.ReplaceAll(text, "\n", "\r\n"),
			"CR":              strings.ReplaceAll(text, "\n", "\r"),
			"trailing spaces": strings.ReplaceAll(text, "\n", " \n"),
			"UTF-16":          "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		} {
			writeTestFile(t, "conf", encoded)
			got, err := Load(Sources{File: "conf", root: "."})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if diff := cmp.Diff(want.Values(), got.Values()); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	}
}

func TestYAMLSyntaxErrors(t *testing.T) {
	for text, want := range map[string]string{
		"x: 1\na: b: c\n": "f:2: invalid YAML: mapping values are not allowed in this context",
		"x\n":             `f:1: expected "key: value" (YAML) or "key=value" (properties)`,
	} {
		if _, err := parseYAML("f", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %s", text, err, want)
		}
	}
}

func TestJoinedLinesAreRejectedWithoutSecrets(t *testing.T) {
	for _, first := range []string{"node.id=1", "listeners=SSL://:1", "log.dirs=/data", "super.users=User:a", "num.io.threads=8", "vendor.option=1", "ssl.key.password=hunter1"} {
		for _, second := range []string{"ssl.keystore.password=hunter2", `listener.name.a.plain.sasl.jaas.config=X required user_a="hunter2";`, "authorizer.class.name=acl"} {
			for _, separator := range []string{"", " ", `\n`, ",", ";", "\\\n", "\u2028"} {
				c, err := Load(sources(t, "conf> "+first+separator+second))
				checkNoSecret(t, c, err)
				if key, _, _ := strings.Cut(first, "="); err == nil || !strings.HasPrefix(err.Error(), "conf:1: "+key) {
					t.Errorf("%q: got %v, want an error for %s", first+separator+second, err, key)
				}
			}
		}
	}
}

func checkFuzzResult(t *testing.T, s Sources) {
	var e *Error
	if c, err := Load(s); err != nil && !errors.As(err, &e) {
		t.Errorf("got %T, want *Error", err)
	} else if err == nil && len(c.Listeners) == 0 {
		t.Error("loaded a configuration without listeners")
	}
}

func FuzzFile(f *testing.F) {
	for _, seed := range []string{"", "log.level: info\n---\n", "a: [1, 2]\nb: {c: d}\n", "listeners: X://:1\n", "&a a: *a\n", "- x\n", readTestFile(f, "testdata/server.properties")} {
		f.Add(seed)
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text string) {
		writeTestFile(t, dir+"/conf", text)
		checkFuzzResult(t, Sources{File: dir + "/conf", root: dir})
	})
}

func FuzzVariables(f *testing.F) {
	f.Add("SASL_PLAINTEXT://:1", "LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG", plainLoginModule+` required user_a="b";`)
	f.Add("SSL://a:1,CONTROLLER://:2", "SSL_ENABLED_PROTOCOLS", "TLSv1.3")
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, advertised, name, value string) {
		checkFuzzResult(t, Sources{Env: map[string]string{"KAFKA_ADVERTISED_LISTENERS": advertised, "KAFKA_CFG_" + name: value}, root: dir})
	})
}
