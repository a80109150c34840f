package namespace

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

var shop = New("shop.")

func TestNamesThatANamespaceCannotHold(t *testing.T) {
	for _, c := range []struct {
		kind  kafka.ResourceType
		local string
		want  string
	}{
		{kafka.ResourceTopic, strings.Repeat("x", 244), ""},
		{kafka.ResourceTopic, strings.Repeat("x", 245), "INVALID_TOPIC_EXCEPTION: the topic name has 245 characters; the maximum in this namespace is 244"},
		{kafka.ResourceGroup, strings.Repeat("x", math.MaxInt16-5), ""},
		{kafka.ResourceGroup, strings.Repeat("x", math.MaxInt16-4), "INVALID_GROUP_ID: the group ID has 32763 characters; the maximum in this namespace is 32762"},
		{kafka.ResourceTopic, "shop_orders", ""},
		{kafka.ResourceTopic, "shop.orders", `INVALID_TOPIC_EXCEPTION: topic name "shop.orders" begins with the tenant's prefix`},
		{kafka.ResourceTransactionalID, "shop.", `TRANSACTIONAL_ID_AUTHORIZATION_FAILED: transactional ID "shop." begins with`},
	} {
		r := kafka.Resource{Type: c.kind, Name: shop.Inward(kindOf(c.kind), c.local)}
		got := ""
		if err := shop.Check(r); err != nil {
			got = shop.localText(err.Error())
		}
		if _, usable := shop.Scope(r); !strings.HasPrefix(got, c.want) || usable != (c.want == "") || usable != (got == "") {
			t.Errorf("%.20s: got %q and usable=%t, want %q", c.local, got, usable, c.want)
		}
	}
}

func TestOutsideNamesAreNotTranslated(t *testing.T) {
	for _, stored := range []string{"orders", "shop", "shop_orders", "shop.shop.orders", "shop.", "shop..", "\x00orders"} {
		if local, ok := shop.Outward(codec.TopicName, stored); ok || shop.Contains(kafka.TopicResource(stored)) {
			t.Errorf("%q is visible as %q", stored, local)
		}
	}
	for _, r := range []kafka.Resource{kafka.Cluster, {Type: kafka.ResourceUser, Name: "shop.app"}} {
		if _, ok := shop.Scope(r); ok {
			t.Errorf("%s is inside", r)
		}
	}
}

func TestMessagesGetLocalNames(t *testing.T) {
	for text, want := range map[string]string{
		`topic "shop.a" differs from "shop.my.shop.a"`:    `topic "a" differs from "my.shop.a"`,
		`User:shop.app and user "shop.app" of "shop.g"`:   `User:shop.app and user "shop.app" of "g"`,
		`group "shop.a\"shop.b" has retention.ms="shop."`: `group "a\"shop.b" has retention.ms="shop."`,
		`topics do not exist: "shop.a", "shop.trunc~`:     `topics do not exist: "a", "trunc~`,
		`group.instance.id "shop.1" of member "shop.1-a"`: `group.instance.id "shop.1" of member "shop.1-a"`,
		`ends with "`: `ends with "`,
	} {
		if got, _ := shop.Outward(codec.Text, text); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestACLsKeepTheirMeaning(t *testing.T) {
	acl := func(name string, pattern kafka.PatternType) kafka.ACL {
		return kafka.ACL{Type: kafka.ResourceTopic, Name: name, Pattern: pattern}
	}
	for local, want := range map[kafka.ACL]kafka.ACL{
		acl("*", kafka.PatternLiteral):  acl("shop.", kafka.PatternPrefixed),
		acl("*", kafka.PatternPrefixed): acl("shop.*", kafka.PatternPrefixed),
		acl("a", kafka.PatternLiteral):  acl("shop.a", kafka.PatternLiteral),
		acl(".", kafka.PatternPrefixed): acl("shop..", kafka.PatternPrefixed),
	} {
		stored, err := shop.StoredACL(local)
		back, inside := shop.LocalACL(stored)
		if err != nil || stored != want || !inside || back != local {
			t.Errorf("%s is stored as %s (error %v), and listed as %s", local, stored, err, back)
		}
	}
	if _, err := shop.StoredACL(acl("shop.a", kafka.PatternLiteral)); kafka.CodeOf(err) != kafka.InvalidRequest {
		t.Errorf("a name with the prefix: got %v, want INVALID_REQUEST", err)
	}
	for _, name := range []string{"*", "shop.", "shop.*", "shop.shop.a", "bank.a"} {
		if local, inside := shop.LocalACL(acl(name, kafka.PatternLiteral)); inside {
			t.Errorf("the ACL on %q is listed as %s", name, local)
		}
	}
}

func subscription(version int16, topics ...string) []byte {
	m := kmsg.ConsumerMemberMetadata{Version: version, Topics: topics, UserData: []byte("a"), Generation: 7, Rack: new("rack")}
	for _, topic := range topics {
		m.OwnedPartitions = append(m.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: topic, Partitions: []int32{1, 2}})
	}
	return m.AppendTo(nil)
}

func assignment(version int16, topics ...string) []byte {
	m := kmsg.ConsumerMemberAssignment{Version: version}
	for _, topic := range topics {
		m.Topics = append(m.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: []int32{0}})
	}
	return m.AppendTo(nil)
}

func TestEmbeddedNames(t *testing.T) {
	for e, encode := range map[Embedded]func(int16, ...string) []byte{Subscription: subscription, Assignment: assignment} {
		for version := range int16(5) {
			stored, err := shop.StoredEmbedded(e, encode(version, "a", "b"), new(20))
			if diff := cmp.Diff(encode(version, "shop.a", "shop.b"), stored); err != nil || diff != "" {
				t.Errorf("structure %d v%d: error %v (-want +got):\n%s", e, version, err, diff)
			}
			local := shop.LocalEmbedded(e, encode(version, "shop.a", "bank.a", "shop.b"))
			if diff := cmp.Diff(encode(version, "a", "b"), local); diff != "" {
				t.Errorf("structure %d v%d with a foreign topic (-want +got):\n%s", e, version, diff)
			}
		}
		for allowance, data := range map[int][]byte{9: encode(0, "a", "b"), 100: encode(0, strings.Repeat("x", math.MaxInt16))} {
			if _, err := shop.StoredEmbedded(e, data, &allowance); err == nil {
				t.Errorf("structure %d: %d bytes were accepted", e, len(data))
			}
		}
	}
}

func FuzzEmbedded(f *testing.F) {
	f.Add(subscription(3, "a", "shop.b"))
	f.Add(assignment(1, "a", ""))
	f.Add(subscription(1, "a")[:16])
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, e := range []Embedded{Subscription, Assignment} {
			original := bytes.Clone(data)
			shop.LocalEmbedded(e, data)
			stored, err := shop.StoredEmbedded(e, data, new(1<<20))
			if back := shop.LocalEmbedded(e, stored); !bytes.Equal(data, original) || err == nil && !bytes.Equal(back, data) {
				t.Fatalf("structure %d: %x came back as %x", e, original, back)
			}
		}
	})
}

func FuzzNames(f *testing.F) {
	for _, name := range []string{"orders", "", ".", "shop.", "\x00shop.x", `a"b`} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, local string) {
		shop.localText(local)
		for _, kind := range []kafka.ResourceType{kafka.ResourceTopic, kafka.ResourceGroup} {
			r := kafka.Resource{Type: kind, Name: shop.Inward(kindOf(kind), local)}
			if back, ok := shop.Outward(kindOf(kind), r.Name); !ok || back != local {
				t.Fatalf("%q came back as %q", local, back)
			}
			scope, usable := shop.Scope(r)
			if usable == (shop.Check(r) != nil) || usable && !strings.HasPrefix(scope.Name, "shop.") {
				t.Fatalf("%q is authorized as %q, usable=%t", local, scope.Name, usable)
			}
			if usable && kind == kafka.ResourceTopic && (kafka.CheckTopicName(local) == nil) != (kafka.CheckTopicName(r.Name) == nil) {
				t.Fatalf("the prefix changes whether %q is valid", local)
			}
		}
	})
}
