package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/server"
)

func readTestFile(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func writeTestFile(t testing.TB, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func checkGolden(t *testing.T, path, got string) {
	t.Helper()
	if *rewrite {
		writeTestFile(t, path, got)
	}
	if diff := cmp.Diff(readTestFile(t, path), got); diff != "" {
		t.Errorf("%s differs; -rewrite updates it (-want +got):\n%s", path, diff)
	}
}

// sources changes to an empty directory and builds Sources from lines of the forms
// "--flag=value", "VARIABLE=value" and "path> one line of that file". The file
// "conf" is the configuration file.
func sources(t *testing.T, lines ...string) Sources {
	t.Helper()
	t.Chdir(t.TempDir())
	s := Sources{Env: map[string]string{}, Flags: map[string]string{}, root: "."}
	files := map[string]string{}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		if path, text, ok := strings.Cut(line, "> "); ok {
			files[path] += text + "\n"
		} else if flag, ok := strings.CutPrefix(name, "--"); ok {
			s.Flags[flag] = value
		} else {
			s.Env[name] = value
		}
	}
	for path, text := range files {
		writeTestFile(t, path, text)
		if path == "conf" {
			s.File = path
		}
	}
	return s
}

func mustLoad(t *testing.T, lines ...string) *Config {
	t.Helper()
	c, err := Load(sources(t, lines...))
	if err != nil {
		t.Fatalf("Load(%q): %v", lines, err)
	}
	return c
}

// TestLoad runs the cases in testdata/load. Blank lines separate cases. A case has
// an optional "# name", input lines for sources, and expected lines starting with
// "=> ". Every password in the inputs contains "hunter".
func TestLoad(t *testing.T) {
	paths, err := filepath.Glob("testdata/load/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no golden files: %v", err)
	}
	for _, path := range paths {
		cases := strings.Split(strings.TrimSpace(readTestFile(t, path)), "\n\n")
		for i, text := range cases {
			input, _, _ := strings.Cut(text, "\n=> ")
			lines := strings.Split(input, "\n")
			t.Run(strings.TrimPrefix(lines[0], "# "), func(t *testing.T) {
				cases[i] = input + "\n=> " + strings.Join(describeLoad(t, sources(t, lines...)), "\n=> ")
			})
		}
		checkGolden(t, path, strings.Join(cases, "\n\n")+"\n")
	}
}

func describeLoad(t *testing.T, s Sources) []string {
	c, err := Load(s)
	checkNoSecret(t, c, err)
	if err != nil {
		var e *Error
		if !errors.As(err, &e) {
			t.Fatalf("got %T, want *Error", err)
		}
		return strings.Split(map[bool]string{true: "file error: ", false: "usage error: "}[e.InFile]+err.Error(), "\n")
	}
	c.Unchosen = Unchosen{} // nearly every case would repeat it
	lines := changedFields("", reflect.ValueOf(Default()), reflect.ValueOf(c.Broker))
	if ignored := append(c.DroppedListeners, c.Ignored...); len(ignored) > 0 {
		lines = append(lines, "ignored: "+strings.Join(ignored, " "))
	}
	for _, w := range c.settingWarnings() {
		// Nearly every case of an image would repeat this one.
		if s.Env[ImageVariable] == "" || !strings.HasPrefix(w, "http.listen:") {
			lines = append(lines, "warning: "+w)
		}
	}
	if c.Unread != nil {
		lines = append(lines, "unread: "+c.Unread.Error())
	}
	if lines == nil {
		return []string{"defaults"}
	}
	return lines
}

func changedFields(name string, def, got reflect.Value) (lines []string) {
	switch {
	case reflect.DeepEqual(def.Interface(), got.Interface()):
	case got.Kind() == reflect.Struct:
		for i := range got.NumField() {
			path := name
			if field := got.Type().Field(i); !field.Anonymous {
				path += "." + field.Name
			}
			lines = append(lines, changedFields(path, def.Field(i), got.Field(i))...)
		}
	case name == ".Listeners":
		for _, l := range got.Interface().([]server.Listener) {
			lines = append(lines, fmt.Sprintf("listener %s %s %s, advertised %s:%d", l.Name, l.Protocol, l.Address, l.Host, l.Port))
			if l.ExtraAddress != "" {
				lines = append(lines, "also binds "+l.ExtraAddress)
			}
		}
	case got.Kind() == reflect.Pointer:
		lines = append(lines, name[1:]+" is set")
	default:
		lines = append(lines, strings.ReplaceAll(fmt.Sprint(name[1:], " ", got), "\n", "<LF>"))
	}
	return lines
}

// checkNoSecret checks everything that commands print or log.
func checkNoSecret(t *testing.T, c *Config, err error) {
	t.Helper()
	output := fmt.Sprint(err)
	if err == nil {
		output = fmt.Sprint(c.Values(), c.Ignored, c.settingWarnings(), c.Properties)
	}
	if strings.Contains(strings.ToLower(output), "hunter") {
		t.Errorf("output contains a password: %s", output)
	}
}

func TestEmptyAdvertisedHostOnWildcardIsHostname(t *testing.T) {
	want, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	l := mustLoad(t, "KAFKA_CFG_LISTENERS=PLAINTEXT://:9092", "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:19092").Listeners[0]
	if l.Host != want || l.Port != 19092 {
		t.Errorf("got %s, want %s:19092", l.Advertised(), want)
	}
}

func TestLoadClientSkipsBrokerSettings(t *testing.T) {
	c, err := LoadClient(sources(t, "conf> http.listen: :1", "KAASD_CREDENTIALS_FILE=users.json", "KAASD_VERSION=1", "KAFKA_SSL_CIPHER_SUITES=A", "KAFKA_NODE_ID=x"))
	if err != nil {
		t.Fatal(err)
	}
	if c.HTTP.Listen != ":1" || c.CredentialsFile != "users.json" {
		t.Errorf("got %q and %q, want :1 and users.json", c.HTTP.Listen, c.CredentialsFile)
	}
}

func TestNeedRestart(t *testing.T) {
	const listeners = "--listeners=SASL_PLAINTEXT://:1"
	old := mustLoad(t, listeners, "KAFKA_CLIENT_PASSWORDS=a")
	next := mustLoad(t, listeners, "KAFKA_CLIENT_PASSWORDS=b", "--log-level=debug", "--node-id=1", "KAFKA_SSL_KEY_PASSWORD=c")
	if diff := cmp.Diff([]string{"ssl.key.password", "sasl.jaas.config"}, old.NeedRestart(next)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func FuzzInitialTopic(f *testing.F) {
	f.Add("state:3:1:compact")
	f.Fuzz(func(t *testing.T, text string) {
		topic, err := parseInitialTopic(text)
		if err == nil && (topic.Name == "" || topic.Partitions < 1 || topic.ReplicationFactor < 1) {
			t.Errorf("%q: got the invalid topic %+v", text, topic)
		}
	})
}

func TestClusterDefaultsToKafkaModel(t *testing.T) {
	cluster := []string{"--cluster-etcd-endpoints=http://localhost:1", "--cluster-s3-endpoint=http://localhost:2", "--cluster-s3-bucket=records",
		"--cluster-s3-auth=role"}
	for want, lines := range map[string][]string{
		KafkaModel: append(slices.Clone(cluster), "--quota-scope=cluster"),
		UserModel:  append(slices.Clone(cluster), "--quota-model=user"),
	} {
		if got := mustLoad(t, lines...).Quota.Model; got != want {
			t.Errorf("%q: got the model %s, want %s", lines, got, want)
		}
	}
	if got := mustLoad(t, "--cluster-etcd-endpoints=").Quota.Model; got != UserModel {
		t.Errorf("a single node: got the model %s, want %s", got, UserModel)
	}
}
