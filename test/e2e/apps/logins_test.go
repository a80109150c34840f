//go:build e2e

package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// These complete the guide's excerpts to programs.
const (
	goProgram = `package main
import ("context"; "crypto/tls"; "crypto/x509"; "encoding/base64"; "log"; "os"; "strings"
	"github.com/twmb/franz-go/pkg/kgo"; "github.com/twmb/franz-go/pkg/sasl/scram")
func main() {
%s
	if err == nil {
		err = client.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Value: []byte("hello")}).FirstErr()
	}
	if err != nil {
		log.Fatal(err)
	}
}`
	springProgram = `import org.springframework.boot.*;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.core.KafkaTemplate;
@org.springframework.boot.autoconfigure.EnableAutoConfiguration
public class App {
%s
	public static void main(String[] args) { SpringApplication.run(App.class, args).close(); }
}`
)

// loginExample returns the first block in the guide's section on logins that contains text.
func loginExample(t *testing.T, text string) string {
	guide, err := os.ReadFile(filepath.Join(harness.Root(), "docs", "clients.md"))
	must(t, err)
	_, section, _ := strings.Cut(string(guide), "\n## Log in from any language\n")
	for _, block := range regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```$").FindAllStringSubmatch(section, -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("docs/clients.md has no example with %q", text)
	return ""
}

// Each example logs in over TLS with a private CA, and with a password that needs quoting in every format.
func TestLoginExamples(t *testing.T) {
	t.Parallel()
	const password = `it's a "$HOME" #1=` + "\u00e9"
	_, operator := runSharedWithTLS(t)
	shop := operator.createNamespace("shop", "")
	shop.createTopic("orders", 1, nil)
	dir := filepath.Dir(shop.login)
	shell := func(t *testing.T, script string) {
		cmd := harness.Command("bash", "-euc", `kaasd() { "$BINARY" "$@"; }`+"\n"+script)
		cmd.Dir = dir
		cmd.Stdin = strings.NewReader(password)
		cmd.Env = append(cmd.Env, "BINARY="+shop.binary, "ROOT="+harness.Root(), "CACHE="+harness.Cache())
		harness.Run(t, cmd)
	}
	shell(t, strings.Replace(loginExample(t, "user add"), "--generate", "--password-stdin", 1))
	for name, text := range map[string]string{
		"app.py":   loginExample(t, "confluent_kafka"),
		"app.mjs":  loginExample(t, "kafkajs"),
		"app.go":   fmt.Sprintf(goProgram, loginExample(t, "kgo.")),
		"App.java": fmt.Sprintf(springProgram, loginExample(t, "@Bean")),
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	variables := loginExample(t, "set -a")
	for _, example := range []struct {
		name, script string
		slow         bool
	}{
		{"kcat", "echo hello | kcat -F shop.checkout.conf -P -t orders", false},
		{"Python", `"$CACHE/venv/bin/python" app.py`, false},
		{"Node", variables + `ln -s "$CACHE/node/node_modules"; node app.mjs`, false},
		{"Go", variables + `go run -C "$ROOT" "$PWD/app.go"`, true},
		{"Spring", loginExample(t, "spring.kafka") + `
			mvn -q -B -f "$ROOT/test/e2e/apps/testdata/spring/pom.xml" dependency:copy-dependencies -DoutputDirectory="$CACHE/spring"
			javac -proc:none -cp "$CACHE/spring/*" App.java
			java -XX:TieredStopAtLevel=1 -cp ".:$CACHE/spring/*" App`, true},
	} {
		t.Run(example.name, func(t *testing.T) {
			if example.slow {
				soak.Only(t)
			}
			before, err := operator.run("", "topic consume shop.orders")
			must(t, err)
			shell(t, example.script)
			if got, err := operator.run("", "topic consume shop.orders"); got != before+"hello\n" {
				t.Errorf("got %q, %v, want one record after %q", got, err, before)
			}
		})
	}
}
