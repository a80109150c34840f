package client

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

func TestScramCredentials(t *testing.T) {
	ctx := t.Context()
	b := brokertest.Start(t)
	c, err := Dial(ctx, b.Plain)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, m := range kafka.ScramMechanisms {
		if err := c.SetScram(ctx, "ann", m, "secret"); err != nil {
			t.Fatal(err)
		}
	}
	ann, err := Dial(ctx, b.SASL, kgo.SASL(scram.Auth{User: "ann", Pass: "secret"}.AsSha512Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	ann.Close()
	if err := c.DeleteScram(ctx, "ann", kafka.ScramSHA512); err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteScram(ctx, "ann", kafka.ScramSHA512); !errors.Is(err, kerr.ResourceNotFound) {
		t.Errorf("second deletion: got %v, want RESOURCE_NOT_FOUND", err)
	}
	got, err := c.ScramUsers(ctx, "ann", "nobody")
	if diff := cmp.Diff(map[string][]kafka.ScramMechanism{"ann": {kafka.ScramSHA256}}, got); err != nil || diff != "" {
		t.Errorf("got error %v, users (-want +got):\n%s", err, diff)
	}
}
