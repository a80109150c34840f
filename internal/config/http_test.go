package config

import (
	"slices"
	"strings"
	"testing"
)

func TestLoginsAndAnAuthorizerCloseTheHTTPPort(t *testing.T) {
	const exposed, named = "--http-listen=:9404", "--authorizer-class-name=acl"
	for _, c := range []struct {
		input               []string
		localOnly, warns403 bool
	}{
		{[]string{exposed}, false, false},
		{[]string{exposed, "--listeners=SASL_PLAINTEXT://:9092"}, false, true},
		{[]string{exposed, named}, true, true},
		{[]string{exposed, named, "--http-config-file=web.yml"}, true, false},
		{[]string{named}, true, false},
	} {
		cfg := mustLoad(t, c.input...)
		warns := strings.Contains(strings.Join(cfg.settingWarnings(), "\n"), "get status 403")
		if got := cfg.HTTPAccess().LocalOnly; got != c.localOnly || warns != c.warns403 {
			t.Errorf("%+v: got LocalOnly %t, and a warning: %t", c, got, warns)
		}
	}
}

func TestHTTPAccessKnowsTheContainerAndItsNames(t *testing.T) {
	got := mustLoad(t, ".dockerenv> ", "--advertised-listeners=PLAINTEXT://kafka.example:9092").HTTPAccess()
	if len(got.ContainerHost) == 0 || !slices.Contains(got.Names, "kafka.example") {
		t.Errorf("got %+v, want the container's host and the advertised name", got)
	}
}
