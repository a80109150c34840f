package bundle

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/config"
)

var urlsWithSecrets = []string{
	"https://idp/keys?token=SECRET",
	"https://idp/keys?user=a@example.com&token=SECRET",
	"https://idp/keys?token=SECRET&user=a@example.com",
	"https://SECRET:SECRET@idp/keys?token=SECRET",
	"https://SECRET@idp/keys?user=a@example.com&token=SECRET",
	"https://user:SECRET?SECRET@idp/keys",
}

func TestLogLinesLoseTheSecretsOfURLs(t *testing.T) {
	for _, url := range urlsWithSecrets {
		line, err := json.Marshal(map[string]string{"error": fmt.Sprintf("Get %q: refused", url), "url": url})
		if err != nil {
			t.Fatal(err)
		}
		got := redact(line)
		if strings.Contains(string(got), "SECRET") || !strings.Contains(string(got), "refused") || !json.Valid(got) {
			t.Errorf("%s: got %s, want JSON with the cause and no secret", url, got)
		}
	}
}

func TestSettingsLoseTheSecretsOfURLs(t *testing.T) {
	malformed := []string{"idp/keys?token=SECRET", "user:SECRET@idp/keys?token=SECRET", "https://idp/keys?auth=Bearer SECRET"}
	for _, url := range append(malformed, urlsWithSecrets...) {
		cfg, err := config.LoadPairs([]string{"sasl.oauthbearer.jwks.endpoint.url=" + url})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(redact(settingsJSON(cfg))), "SECRET") {
			t.Errorf("the settings have the secret of %s", url)
		}
	}
}
