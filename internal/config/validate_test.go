package config

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/quota/model"
	"kaasd/internal/server"
)

func TestDefaultIsValid(t *testing.T) {
	if err := Default().Validate(); err != nil {
		t.Errorf("Validate = %v", err)
	}
}

func TestValidateReportsAllProblems(t *testing.T) {
	c := Default()
	c.Quota.Windows = model.Windows{Num: 1, Size: time.Second, MutationNum: 1 << 31, MutationSize: 1 << 31 * time.Second}
	c.SASLMechanisms = []string{"GSSAPI"}
	c.Listeners = []server.Listener{
		{Name: "A", Protocol: server.Plaintext, Address: "localhost:9092"},
		{Name: "A", Protocol: server.SASLPlaintext, Address: "localhost:9092"},
	}
	want := []string{
		"controller.quota.window.num: 2147483648 windows of 596523h14m8s exceed the maximum total of 24h0m0s",
		`sasl.enabled.mechanisms: "GSSAPI" is not one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER`,
		"listeners: duplicate name A",
		"listeners: duplicate address localhost:9092",
	}
	if diff := cmp.Diff(want, strings.Split(c.Validate().Error(), "\n")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestValidateListeners(t *testing.T) {
	tests := []struct {
		name   string
		modify func(*Broker)
		want   string
	}{
		{"none", func(c *Broker) { c.Listeners = nil }, "listeners: at least one client listener is required"},
		{"free ports", func(c *Broker) {
			c.Listeners = []server.Listener{{Name: "A", Protocol: server.Plaintext, Address: "localhost:0"}, {Name: "B", Protocol: server.Plaintext, Address: "localhost:0"}}
		}, ""},
		{"SASL without mechanisms", func(c *Broker) {
			c.SASLMechanisms = nil
			c.Listeners = []server.Listener{{Name: "A", Protocol: server.SASLPlaintext, Address: "localhost:1"}}
		}, "sasl.enabled.mechanisms: a SASL listener requires at least one mechanism"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := Default()
			tt.modify(&c)
			got := ""
			if err := c.Validate(); err != nil {
				got = err.Error()
			}
			if got != tt.want {
				t.Errorf("Validate = %q, want %q", got, tt.want)
			}
		})
	}
}
