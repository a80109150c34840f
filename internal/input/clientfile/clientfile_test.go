package clientfile

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

var passwords = []string{"plain", `a "b" $c`, `it's "$HOME" #1`, "`echo x`'", `back\slash\`, " edge ", "~", "caf\u00e9"}

func withPassword(password string) Login {
	return Login{
		Bootstrap: "[::1]:9094", Mechanism: kafka.ScramSHA512, User: "shop", Password: password, TLS: true, CAs: "a\nb\n",
	}
}

func TestShellReadsEnv(t *testing.T) {
	for _, password := range passwords {
		text, err := withPassword(password).Env()
		if err != nil {
			t.Fatal(err)
		}
		got, err := exec.Command("sh", "-ec", text+`printf %s "$KAFKA_SASL_PASSWORD"`).Output()
		if err != nil || string(got) != password {
			t.Errorf("got %q, %v, want %q", got, err, password)
		}
	}
}

func TestEachJavaPropertyHasOneLine(t *testing.T) {
	text := withPassword("two\nlines").Text()
	properties, err := textfile.ParseProperties([]byte(text))
	if err != nil || len(properties) != 6 || strings.Count(text, "\n") != 7 {
		t.Errorf("got %v and\n%s\nwant a comment and six properties in seven lines", err, text)
	}
}

func TestLibrdkafkaRejectsWhatItsReadersWouldChange(t *testing.T) {
	for _, password := range []string{`a\=b`, "a\nb=c", " a", "a ", strings.Repeat("a", 500)} {
		if text, err := withPassword(password).Librdkafka("ca.pem"); err == nil {
			t.Errorf("%q: got %q, want an error", password, text)
		}
	}
}

func TestParseEnv(t *testing.T) {
	for line, want := range map[string]string{
		"export KAFKA_A_B=c # note": "a.b=c",
		`KAFKA_A="b\n\$"`:           `a=b\n$`,
		"KAFKA_SSL_CA_BASE64=YQpi":  "ssl.ca.pem=a\nb",
		"KAFKA_SSL_CA_BASE64=!":     "not base64",
		"KAFKA_A=hunter$2":          "single quotes",
		`KAFKA_A="hunter$2"`:        "single quotes",
		"KAFKA_A='hunter":           "single quotes",
		"KAFKA_A=caf\xe9":           "not valid UTF-8",
		"KAFKA_A = hunter":          "expected NAME=VALUE",
	} {
		all, err := ParseEnv([]byte("OTHER=$HOME\n" + line))
		var got string
		if err != nil {
			got = err.Error()
		} else {
			got = all[0].Key + "=" + all[0].Value
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter") {
			t.Errorf("%s: got %q, want %q and no secret", line, got, want)
		}
	}
}

func FuzzParseEnv(f *testing.F) {
	for _, password := range passwords {
		f.Add(password)
	}
	f.Add("export KAFKA_A='b' # c\n")
	f.Fuzz(func(t *testing.T, input string) {
		_, _ = ParseEnv([]byte(input)) // must not panic
		text, err := withPassword(input).Env()
		if err != nil || !utf8.ValidString(input) {
			return
		}
		got, err := ParseEnv([]byte(text))
		if !slices.Contains(got, textfile.Property{Key: "sasl.password", Value: input, Line: 6}) {
			t.Errorf("got %+v, %v, want the password %q", got, err, input)
		}
	})
}
