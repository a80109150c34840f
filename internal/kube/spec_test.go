package kube

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var validSpecs = map[string]userSpec{
	``:            {authType: "external"},
	generatedSpec: {authType: "scram-sha-512"},
	namedSpec:     {authType: "scram-sha-256", password: secretKey{"passwords", "key"}},
	`{"authentication":{"type":"tls-external"},"quotas":null}`:                         {authType: "tls"},
	`{"quotas":{"producerMaxByteRatePerBroker":1,"consumerMaxByteRatePerBroker":2e3}}`: {authType: "external", quotas: quotas{Produce: 1, Fetch: 2000}},
	`{"quotas":{"producerByteRate":1,"consumerByteRate":2,"requestPercentage":3,"controllerMutationRate":0.5}}`: {
		authType: "external", quotas: quotas{1, 2, 3, 0.5, "", ""},
	},
	`{"quotas":{"producerByteRate":1,"mode":"observe","burst":"60s"}}`: {
		authType: "external", quotas: quotas{Produce: 1, Mode: "observe", Burst: "60s"},
	},
	`{"authentication":{"type":"tls","password":{}},"template":{},"quotas":{"produce":1}}`: {
		authType: "tls", ignored: []string{"spec.authentication.password", "spec.quotas.produce", "spec.template"},
	},
	`{"authorization":{"type":"simple","acls":` + readOrders + `}}`: {
		authType: "external", authorization: authorization{present: true, acls: []byte(readOrders)},
	},
}

func TestParseSpec(t *testing.T) {
	for text, want := range validSpecs {
		got, err := parseSpec([]byte(text))
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(userSpec{}, secretKey{}, authorization{})); err != nil || diff != "" {
			t.Errorf("%s: error %v, diff (-want +got):\n%s", text, err, diff)
		}
	}
}

func TestParseSpecRejects(t *testing.T) {
	for text, want := range map[string]string{
		`[]`:                                   "spec must be an object",
		`{"authentication":{}}`:                "spec.authentication.type must be a non-empty string",
		`{"authentication":{"type":"gssapi"}}`: `"gssapi" is not supported`,
		`{"authentication":{"type":"scram-sha-512","password":"hunter2"}}`:           "spec.authentication.password must be an object",
		`{"authentication":{"type":"scram-sha-512","password":{"value":"hunter2"}}}`: "password.valueFrom.secretKeyRef.name must be",
		`{"quotas":{"producerByteRate":-1}}`:                                         "producerByteRate must be a number from 0",
		`{"quotas":{"producerByteRate":"1Mi"}}`:                                      `not "1Mi"`,
		`{"quotas":{"mode":"dry"}}`:                                                  `spec.quotas.mode is "dry": expected enforce or observe`,
		`{"quotas":{"burst":"24h"}}`:                                                 `spec.quotas.burst is "24h": must be between 100ms and 1h`,
		`{"quotas":{"burst":60}}`:                                                    "spec.quotas.burst must be a string, not 60",
		`{"quotas":{"consumerByteRate":0.5}}`:                                        "must be an integer, not 0.5",
		`{"quotas":{"requestPercentage":2147483648}}`:                                "from 0 to 2147483647",
		`{"quotas":{"producerByteRate":1,"producerMaxByteRatePerBroker":2}}`:         "is 2, but producerByteRate is 1",
	} {
		if _, err := parseSpec([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// No spec and no previous file makes the broker reject the next file or lose another user.
func FuzzPlan(f *testing.F) {
	for text := range validSpecs {
		f.Add(text, `{"users":[{"username":"fuzzed","authType":"tls"}]}`)
	}
	f.Add(`[]`, `{"users":[{"username":"fuzzed","scram":{}},null]}`)
	f.Fuzz(func(t *testing.T, spec, previous string) {
		c := newFixture(t)
		c.file, _ = decodeFile([]byte(previous))
		c.apply("fuzzed", spec)
		c.apply("other", tlsSpec)
		if got := c.reasons()["other"]; got != reasonApplied {
			t.Errorf("the other user is %s", got)
		}
	})
}

func TestValidateReportsEveryOption(t *testing.T) {
	o := Options{APIGroup: "kaasd.io", APIVersion: "v1", Secret: "credentials", SecretPrefix: "kafka-", Selector: "a=b"}
	if err := o.Validate(); err != nil {
		t.Error(err)
	}
	o = Options{Namespace: "A", APIGroup: "kaasd.io/v1", SecretPrefix: "-", Selector: "a b"}
	if err := o.Validate(); err == nil || strings.Count(err.Error(), "\n") != 5 {
		t.Errorf("got %v, want 6 errors", err)
	}
}
