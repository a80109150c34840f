package quotaapi_test

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func TestAdminSetsByteRatesOfMembers(t *testing.T) {
	r := WithShopAndBank(t)
	r.Set(Entry("user", ProduceRate, 100.0), Entry("user client-id=slow", ProduceRate, 10.0), Entry("client-id", kafka.ConsumerByteRate, 50.0),
		Entry("user=bank.app", ProduceRate, 1.0), Entry("ip", kafka.ConnectionCreationRate, 9.0), Entry("user=shop.b", kafka.RequestPercentage, 5.0))
	admin := r.SessionOf("shop")
	for _, c := range []struct {
		entry message.AlterClientQuotasEntry
		want  kafka.Code
	}{
		{Entry("user=shop.app", ProduceRate, 100.0), 0},
		{Entry("user=shop.app", ProduceRate, 101.0), kafka.PolicyViolation},
		{Entry("user=shop.app client-id=c", ProduceRate, 20.0), 0},
		{Entry("user=shop.app client-id=slow", ProduceRate, 20.0), kafka.PolicyViolation},
		{Entry("user=shop.app client-id", kafka.ConsumerByteRate, 51.0), kafka.PolicyViolation},
		{Entry("user=shop.b", "-"+ProduceRate), 0},
		{Entry("user=shop.b", "-"+kafka.RequestPercentage), NoRight},
		{Entry("user=shop.b", ProduceRate, 1.0, kafka.ControllerMutationRate, 1.0), NoRight},
		{Entry("user=bank.app", "-"+ProduceRate), NoRight},
		{Entry("user", ProduceRate, 1.0), NoRight},
		{Entry("client-id=shop.c", ProduceRate, 1.0), NoRight},
		{Entry("ip=10.0.0.1", kafka.ConnectionCreationRate, 1.0), NoRight},
	} {
		for _, validateOnly := range []bool{true, false} {
			if got := Alter(admin, validateOnly, c.entry)[0]; !strings.HasSuffix(got, fmt.Sprint(" ", int(c.want))) {
				t.Errorf("%v: got %s, want %s", c.entry.Ops, got, c.want)
			}
		}
	}
	member := r.SessionOf("shop.b")
	WantList(t, "member sets", Alter(member, false, Entry("user=shop.b", ProduceRate, 1.0)), "user=shop.b 31")
	WantList(t, "member lists", quotaLines(describe(member, false, "user:any")), "user=shop.b request_percentage=5", "user=(null) producer_byte_rate=100")
	if got := quotaLines(describe(admin, false)); len(got) != 5 {
		t.Errorf("admin lists %q, want two defaults and three entities of members", got)
	}
	for _, filter := range []string{"user=shop.app", "user=nobody", "ip:any"} {
		if got := describe(member, false, filter).ErrorCode; got != NoRight {
			t.Errorf("member asks for %s: got %s", filter, got)
		}
	}
}

func TestAdminLimitsAnApplication(t *testing.T) {
	r := WithShopAndBank(t)
	r.Set(Entry("user", ProduceRate, 100.0), Entry("user client-id-prefix=etl-", ProduceRate, 10.0), Entry("client-id-prefix=x", ProduceRate, 1.0))
	admin := r.SessionOf("shop")
	for _, c := range []struct {
		entity string
		rate   float64
		want   kafka.Code
	}{
		{"user=shop.app client-id-prefix=checkout-", 100, 0},
		{"user=shop.app client-id-prefix=checkout-", 101, kafka.PolicyViolation},
		{"user=shop.app client-id-prefix=etl-a", 11, kafka.PolicyViolation},
		{"user=shop.app client-id=etl-a", 11, kafka.PolicyViolation},
		{"user=bank.app client-id-prefix=checkout-", 1, NoRight},
		{"user client-id-prefix=checkout-", 1, NoRight},
		{"client-id-prefix=shop.", 1, NoRight},
	} {
		if got := Alter(admin, false, Entry(c.entity, ProduceRate, c.rate))[0]; !strings.HasSuffix(got, fmt.Sprint(" ", int(c.want))) {
			t.Errorf("%s at %g: got %s, want %s", c.entity, c.rate, got, c.want)
		}
	}
	if got := quotaLines(describe(admin, false, "client-id-prefix:any")); len(got) != 1 || !strings.Contains(got[0], "checkout-") {
		t.Errorf("admin lists %q, want only its own prefix", got)
	}
}
