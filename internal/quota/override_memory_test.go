package quota

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// At the budget, only entries that add memory are rejected. Removals free space.
func TestOverrideBudget(t *testing.T) { inBothModels(t, testOverrideBudget) }

func testOverrideBudget(t *testing.T, e *Enforcer) {
	rate := func(v float64) []model.Op { return []model.Op{set("producer_byte_rate", v)} }
	for _, name := range []string{"a", "b", "c"} {
		alter(e, user(name), rate(1)...)
	}
	e.overrideBytes = int(e.options.OverrideMemory) - 100
	for _, validateOnly := range []bool{true, false} {
		over := e.Alter(context.Background(), time.Now(), []Alteration{{user("d"), rate(1)}, {user("a"), rate(2)}}, validateOnly)
		if err := over[0].Err; code(err) != kafka.PolicyViolation || !strings.Contains(err.Message, fmt.Sprint(int(e.options.OverrideMemory))) || over[1].Err != nil {
			t.Errorf("got %v and %v, want 44 naming the budget for the new user and nil for the existing one", err, over[1].Err)
		}
	}
	for _, step := range []struct {
		name string
		got  Result
		want kafka.Code
	}{
		{"another value", alter(e, user("b"), set("consumer_byte_rate", 1)), kafka.PolicyViolation},
		{"a value replaced", alter(e, user("b"), rate(3)...), kafka.NoError},
		{"one value in place of another", alter(e, user("b"), remove("producer_byte_rate"), set("consumer_byte_rate", 1)), kafka.NoError},
		{"nothing to remove", alter(e, user("d"), remove("consumer_byte_rate")), kafka.NoError},
		{"a removed entity", alter(e, user("b"), remove("consumer_byte_rate")), kafka.NoError},
		{"another in its place", alter(e, user("d"), rate(1)...), kafka.NoError},
		{"one more", alter(e, user("b"), rate(1)...), kafka.PolicyViolation},
	} {
		if code(step.got.Err) != step.want {
			t.Errorf("%s: got %v, want %v", step.name, step.got.Err, step.want)
		}
	}
	if two := e.Alter(context.Background(), time.Now(), []Alteration{{user("a"), []model.Op{remove("producer_byte_rate")}}, {user("e"), rate(1)}, {user("f"), rate(1)}}, false); two[1].Err != nil || code(two[2].Err) != kafka.PolicyViolation {
		t.Errorf("two additions after one removal: got %v and %v, want nil and 44", two[1].Err, two[2].Err)
	}
}

func TestDefaultBudgetFits30000Users(t *testing.T) {
	soak.NeverRaced(t)
	e := newKafka()
	for i := range 30_000 {
		if err := alter(e, user(fmt.Sprintf("user-%d", i)), set("producer_byte_rate", 1), set("consumer_byte_rate", 1)).Err; err != nil {
			t.Fatalf("user %d: %v", i+1, err)
		}
	}
}

// Above the budget, overrides can be replaced or removed but not added.
func TestStoredQuotasLoadAboveBudget(t *testing.T) {
	e := newKafka()
	e.options.OverrideMemory = 1 << 20
	var settings []Setting
	for i := range int(e.options.OverrideMemory)/overrideSize(kafka.Entity{}, 1) + 1 {
		settings = append(settings, Setting{Entity: kafka.UserEntity(fmt.Sprintf("user-%d", i)), Limits: model.Limits{"producer_byte_rate": 1}})
	}
	long := strings.Repeat("n", 2*kafka.MaxName)
	settings = append(settings, Setting{Entity: kafka.UserEntity(long), Limits: model.Limits{"producer_byte_rate": 1}})
	e.Apply(e.clock.Start, settings)
	if entries, err := e.Describe(model.Filter{}); err != nil || len(entries) != len(settings) {
		t.Fatalf("loaded %d quotas (%v), want %d", len(entries), err, len(settings))
	}
	if err := alter(e, user("new"), set("producer_byte_rate", 1)).Err; code(err) != kafka.PolicyViolation {
		t.Errorf("new user: got %v, want 44", err)
	}
	for name, step := range map[string]Result{
		"a long name replaced":  alter(e, user(long), set("producer_byte_rate", 2)),
		"a short name replaced": alter(e, user("user-1"), set("producer_byte_rate", 2)),
		"removed":               alter(e, user("user-2"), remove("producer_byte_rate")),
	} {
		if step.Err != nil {
			t.Errorf("%s: %v", name, step.Err)
		}
	}
}

func TestNameLengthLimit(t *testing.T) {
	long := strings.Repeat("n", kafka.MaxName+1)
	for _, c := range []struct {
		components []model.Component
		ops        []model.Op
		wantErr    string // part of the expected error; "" if valid
	}{
		{user(long), []model.Op{set("producer_byte_rate", 1)}, `the user "nnnn`},
		{append(user("u"), named("client-id", long)), []model.Op{set("producer_byte_rate", 1)}, `the client-id "nnnn`},
		{user(long), []model.Op{remove("producer_byte_rate")}, ""},
		{user(long[1:]), []model.Op{set("producer_byte_rate", 1)}, ""},
	} {
		err := alter(newKafka(), c.components, c.ops...).Err
		if (err == nil) != (c.wantErr == "") || err != nil && (err.Code != kafka.InvalidRequest || !strings.Contains(err.Message, c.wantErr) || len(err.Message) > 200) {
			t.Errorf("got %v, want 42 with a short message containing %q", err, c.wantErr)
		}
	}
	if err := alter(newEnforcer(), user(long), set("producer_byte_rate", 1)).Err; code(err) != kafka.InvalidRequest {
		t.Errorf("user model: got %v, want 42", err)
	}
}

func TestOverrideAccounting(t *testing.T) { inBothModels(t, testOverrideAccounting) }

func testOverrideAccounting(t *testing.T, e *Enforcer) {
	for _, step := range []struct {
		ops         []model.Op
		held, count int
	}{
		{[]model.Op{set("producer_byte_rate", 1)}, overrideSize(kafka.UserEntity("u"), 1), 1},
		{[]model.Op{set("producer_byte_rate", 2), set("consumer_byte_rate", 2)}, overrideSize(kafka.UserEntity("u"), 2), 1},
		{[]model.Op{remove("producer_byte_rate")}, overrideSize(kafka.UserEntity("u"), 1), 1},
		{[]model.Op{remove("consumer_byte_rate")}, 0, 0},
		{[]model.Op{remove("consumer_byte_rate")}, 0, 0},
	} {
		alter(e, user("u"), step.ops...)
		if e.overrideBytes != step.held || e.overridden != step.count {
			t.Errorf("after %v: %d overrides count %d bytes, want %d and %d", step.ops, e.overridden, e.overrideBytes, step.count, step.held)
		}
	}
}
