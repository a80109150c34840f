package kube

import (
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"kaasd/internal/input/clientfile"
)

func TestStatusWarnsOfClientFilesThatMayNotWork(t *testing.T) {
	withCA := func(address string, size int) clientfile.Login {
		ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, size)})
		return clientfile.Login{Bootstrap: address, TLS: true, CAs: string(ca)}
	}
	first := withCA("a:1", 2000)
	for name, tt := range map[string]struct {
		then, now clientfile.Login
		want      string
	}{
		"unchanged":       {then: first, now: first},
		"no client files": {now: first},
		"unknown address": {then: first},
		"new CA":          {first, withCA("a:1", 2001), `"alice" has another CA than the brokers (`},
		"new address":     {first, withCA("b:1", 2000), "has another address than SASL_SSL://b:1 ("},
		"CA bundle":       {withCA("a:1", 50_000), withCA("a:1", 50_000), "KAFKA_SSL_CA_BASE64 takes 88 KiB"},
		"TLS with a public CA": {
			clientfile.Login{Bootstrap: "a:1"}, clientfile.Login{Bootstrap: "a:1", TLS: true}, "than SASL_SSL://a:1 (",
		},
	} {
		c := newFixture(t)
		s := newPasswordSecret("alice", "v1", c.apply("alice", generatedSpec), tt.then)
		s.trim()
		s.trim()
		c.secrets["alice"] = s
		outcomes := c.plan().outcomes
		warnOfClientFiles(outcomes, c.secrets, tt.now)
		got := outcomes[0].status(time.Now()).Conditions
		warns := len(got) > 1
		if got[0].Status != "True" || warns != (tt.want != "") || !strings.Contains(got[len(got)-1].Message, tt.want) {
			t.Errorf("%s: got %+v, want Ready and the warning %q", name, got, tt.want)
		}
	}
}
