package integration

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// scenario is a recorded sequence of admin requests and Apache Kafka 4.4.0's responses.
type scenario struct {
	Name   string
	Why    string
	Config string // "acl" enables the authorizer, with super user admin
	Steps  []scenarioStep
}

type scenarioStep struct {
	Restart     bool
	Principal   string // empty for an unauthenticated client
	API         string
	Version     int16
	RequestHex  string `json:"request_hex"`
	ResponseHex string `json:"response_hex"`
	// Outcome explains a missing response: "closed" by the broker, or "silent" with the
	// connection open.
	Outcome string
	Ignore  bool // a setup step whose response is not compared
	Note    string
}

func scenarios(t *testing.T) []scenario {
	t.Helper()
	all, err := readJSONLines[scenario]("testdata/scenarios.jsonl")
	noErrors(t, err)
	return all
}

// difference lists scenario steps in which kaasd deliberately differs from Kafka.
type difference struct {
	scenario string
	steps    []int // zero-based
	why      string
}

// differingSteps returns the steps of a scenario that are expected to differ.
func differingSteps(all []difference, scenario string) map[int]bool {
	steps := map[int]bool{}
	for _, d := range all {
		if d.scenario != scenario {
			continue
		}
		for _, step := range d.steps {
			steps[step] = true
		}
	}
	return steps
}

// Responses must equal Kafka's, ignoring array order and error messages.
func TestKafkaModelScenarios(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	all := scenarios(t)
	if len(all) != 78 {
		t.Fatalf("got %d scenarios, want 78", len(all))
	}
	for _, s := range all {
		t.Run(s.Name, func(t *testing.T) { s.replay(t, kafkaModel, kafkaModelDifferences) })
	}
}

func TestUserModelScenarios(t *testing.T) {
	t.Parallel()
	left := map[string]bool{}
	for _, name := range userModelScenarios {
		left[name] = true
	}
	for _, s := range scenarios(t) {
		if left[s.Name] {
			t.Run(s.Name, func(t *testing.T) { s.replay(t, func(*broker.Config) {}, userModelDifferences) })
			delete(left, s.Name)
		}
	}
	if len(left) > 0 {
		t.Errorf("unknown scenarios: %v", left)
	}
}

// replay runs the scenario against a new broker.
func (s scenario) replay(t *testing.T, model func(*broker.Config), all []difference) {
	differing := differingSteps(all, s.Name)
	options := []func(*broker.Config){model}
	if slices.ContainsFunc(s.Steps, func(step scenarioStep) bool { return step.Restart }) {
		options = append(options, withTempDataDir(t))
	}
	if s.Config == "acl" {
		options = append(options, withCredentials(t, scenarioUsers), func(c *broker.Config) {
			c.Access.Enabled, c.Access.SuperUsers = true, []string{"User:admin"}
		})
	}
	b := brokertest.Start(t, options...)
	for i, step := range s.Steps {
		if step.Restart {
			b.Stop()
			b = brokertest.Start(t, options...)
			continue
		}
		diff := step.replay(t, b)
		if differs := differing[i]; diff != "" && !differs {
			t.Errorf("step %d %s: response mismatch (-Kafka +kaasd): %s", i, step.Note, diff)
		} else if diff == "" && differs {
			t.Errorf("step %d %s: matches Kafka but is listed as a difference", i, step.Note)
		}
	}
}

const scenarioUsers = `{"users":[{"username":"admin","authType":"plain","plainPassword":"admin-secret"},
	{"username":"alice","authType":"plain","plainPassword":"alice-secret"},{"username":"bob","authType":"plain","plainPassword":"bob-secret"},
	{"username":"carol","authType":"plain","plainPassword":"carol-secret"},{"username":"dave","authType":"plain","plainPassword":"dave-secret"}]}`

// replay sends the request on a new connection and returns how the response differs from
// Kafka's, or "".
func (step scenarioStep) replay(t *testing.T, b *brokertest.Broker) string {
	t.Helper()
	p := dialFor(t, b, step.Principal)
	defer p.Close()
	api := apiNamed(t, step.API)
	p.writeRaw(p.frameWithBody(api, step.Version, unhex(t, step.RequestHex)))
	if step.Outcome == "closed" {
		if err := p.waitClosed(); err != nil {
			return err.Error()
		}
		return ""
	}
	got := p.readResponse(p.correlation)
	switch {
	case step.Ignore:
		return ""
	case step.Outcome == "silent":
		return "got a response, want none"
	case api.FlexibleResponseHeader(step.Version):
		got = got[1:]
	}
	return gocmp.Diff(normalizeResponse(t, api, step.Version, unhex(t, step.ResponseHex)), normalizeResponse(t, api, step.Version, got))
}

func dialFor(t *testing.T, b *brokertest.Broker, principal string) *rawClient {
	t.Helper()
	if principal == "" {
		return dial(t, b.Plain)
	}
	return dialAs(t, b.SASL, principal, principal+"-secret")
}

func apiNamed(t *testing.T, name string) message.API {
	t.Helper()
	for _, api := range message.APIs() {
		if api.Name == name {
			return api
		}
	}
	t.Fatalf("there is no API %s", name)
	return message.API{}
}

func unhex(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// normalizeResponse decodes a response, sorts its arrays and drops the notCompared
// fields.
func normalizeResponse(t *testing.T, api message.API, version int16, body []byte) any {
	t.Helper()
	resp := api.NewResponse()
	if err := codec.Decode(body, version, api.IsFlexible(version), resp, 1<<30); err != nil {
		t.Fatal(err)
	}
	return unordered(reflect.ValueOf(resp))
}

var notCompared = map[string]bool{"ErrorMessage": true, "ThrottleTimeMs": true, "Documentation": true}

func unordered(v reflect.Value) any {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return unordered(v.Elem())
	case reflect.Struct:
		fields := map[string]any{}
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; !notCompared[name] {
				fields[name] = unordered(v.Field(i))
			}
		}
		return fields
	case reflect.Slice:
		if v.IsNil() {
			return nil
		}
		items := make([]string, 0, v.Len())
		for i := range v.Len() {
			items = append(items, fmt.Sprintf("%#v", unordered(v.Index(i))))
		}
		slices.SortFunc(items, cmp.Compare)
		return items
	}
	if code, ok := v.Interface().(kafka.Code); ok {
		return int16(code)
	}
	return v.Interface()
}

// The response to an entity with an empty type is INVALID_REQUEST and echoes the entity.
func TestMinimalAlterClientQuotasFrame(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.writeRaw(unhex(t, "0000001f"+"0031000100000000000000"+"02020101000201"+"0000000000000000"+"0000000000"))
	got := p.readFrame()
	if !bytes.HasPrefix(got, []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 42}) || !bytes.HasSuffix(got, []byte{2, 1, 1, 0, 0, 0}) {
		t.Errorf("got %x", got)
	}
}
