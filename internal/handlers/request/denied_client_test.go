package request_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// rejections returns the rejected clients by "USER/CLIENT-ID".
func rejections(r *Fixture) map[string]*usage.Rejection {
	all := map[string]*usage.Rejection{}
	for _, c := range r.Quotas.Usage(time.Now(), report.UsageFilter{Rejected: true}).Clients {
		all[c.User+"/"+c.ClientID] = c.Rejected
	}
	return all
}

func wantDenied(r *Fixture, client string, want *usage.Permission) {
	r.T.Helper()
	var got *usage.Permission
	if rejection := rejections(r)[client]; rejection != nil {
		got = rejection.Denied
	}
	if diff := cmp.Diff(want, got); diff != "" {
		r.T.Errorf("the denial of %s (-want +got):\n%s", client, diff)
	}
}

// permission returns a denial whose commands add the given rules for a user.
func permission(user, operation, resource string, rules ...string) *usage.Permission {
	p := &usage.Permission{Operation: operation, Resource: resource}
	for _, rule := range rules {
		p.Commands = append(p.Commands, "kaasd acl add --user "+user+" "+rule)
	}
	return p
}

func lookUpTopic(name string) *message.MetadataRequest {
	return &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}}
}

func lookUpGroup(name string) *message.FindCoordinatorRequest {
	return &message.FindCoordinatorRequest{Key: name}
}

var initIdempotent = &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}

func TestDeniedClientShowsAsRejected(t *testing.T) {
	tests := []struct {
		name string
		key  kafka.APIKey
		req  codec.Message
		want *usage.Permission
	}{
		{"topic", kafka.KeyMetadata, lookUpTopic("orders"),
			permission("alice", "DESCRIBE", "TOPIC:orders", "--producer --topic orders", "--operation read --topic orders")},
		{"write", kafka.KeyProduce, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")),
			permission("alice", "WRITE", "TOPIC:orders", "--producer --topic orders")},
		{"idempotence", kafka.KeyInitProducerID, initIdempotent,
			permission("alice", "IDEMPOTENT_WRITE", "CLUSTER:kafka-cluster", "--operation idempotent-write --cluster")},
		{"transaction", kafka.KeyInitProducerID, &message.InitProducerIdRequest{TransactionalID: new("tx")},
			permission("alice", "WRITE", "TRANSACTIONAL_ID:tx", "--operation write --transactional-id tx")},
		{"group", kafka.KeyFindCoordinator, lookUpGroup("$(id) x"),
			permission("alice", "DESCRIBE", "GROUP:$(id) x", "--operation read --group '$(id) x'")},
		{"wildcard", kafka.KeyFindCoordinator, lookUpGroup("*"), permission("alice", "DESCRIBE", "GROUP:*")},
		{"invalid topic", kafka.KeyMetadata, lookUpTopic("a,b"), permission("alice", "DESCRIBE", "TOPIC:a,b")},
		{"long name", kafka.KeyFindCoordinator, lookUpGroup(strings.Repeat("g", 30_000)),
			permission("alice", "DESCRIBE", kafka.TruncateName("GROUP:"+strings.Repeat("g", 30_000)))},
		{"DENY ACL", kafka.KeyMetadata, lookUpTopic("secret"), &usage.Permission{Operation: "DESCRIBE", Resource: "TOPIC:secret", ByDenyACL: true}},
		{"filtered listing", kafka.KeyMetadata, &message.MetadataRequest{}, nil},
		{"administration", kafka.KeyDescribeGroups, &message.DescribeGroupsRequest{Groups: []string{"g"}}, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := NewFixture(t, WithACLs)
			r.Topic("orders", 1)
			CreateACLs(r.ConnectAs("admin"), Rule("User:alice", kafka.OpAll, kafka.ResourceTopic, "secret", Deny))
			r.ConnectAs("alice").Send(test.key, 3, test.req)
			wantDenied(r, "alice/tester", test.want)
		})
	}
}

func TestDenialOfATopicOutlastsThatOfIdempotence(t *testing.T) {
	r := NewFixture(t, WithACLs)
	p := r.ConnectAs("alice")
	p.Send(kafka.KeyProduce, 9, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")))
	p.Send(kafka.KeyInitProducerID, 3, initIdempotent)
	wantDenied(r, "alice/tester", permission("alice", "WRITE", "TOPIC:orders", "--producer --topic orders"))
}

func TestDenialEndsOnlyWithItsPermission(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	r.Topic("other", 1)
	admin := r.ConnectAs("admin")
	CreateACLs(admin, Rule("User:alice", kafka.OpWrite, kafka.ResourceTopic, "other"))
	p := r.ConnectAs("alice")
	write := func(topic string, wantSucceeded bool) {
		t.Helper()
		p.Send(kafka.KeyProduce, 9, ProduceTo(topic, kafka.TopicID{}, 0, 1, Batch("a")))
		if got := rejections(r)["alice/tester"]; got.SucceededSince != wantSucceeded {
			t.Errorf("after a write to %s: got %+v, want SucceededSince %t", topic, got, wantSucceeded)
		}
	}
	write("orders", false)
	write("other", false)
	CreateACLs(admin, Rule("User:alice", kafka.OpWrite, kafka.ResourceTopic, "orders"))
	write("orders", true)
	wantDenied(r, "alice/tester", permission("alice", "WRITE", "TOPIC:orders"))
}

func TestLookupsOfAToolAreNoRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithACLs)
		want := permission("alice", "DESCRIBE", "GROUP:g", "--operation read --group g")
		r.ConnectAs("alice").Send(kafka.KeyListGroups, 3, &message.ListGroupsRequest{})
		tool := r.ConnectAs("alice") // another connection
		tool.Send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		tool.Send(kafka.KeyMetadata, 3, lookUpTopic("orders"))
		wantDenied(r, "alice/tester", nil)

		consumer := r.ConnectAs("alice")
		consumer.ClientID = "consumer"
		consumer.Send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		wantDenied(r, "alice/consumer", want)

		time.Sleep(5 * time.Minute) // a service that has listed only at its start
		tool.Send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		wantDenied(r, "alice/tester", want)
	})
}

func TestDenialInANamespaceHasTheFullName(t *testing.T) {
	r := WithNamespaces(t)
	restricted := Team("shop", "shop")
	restricted.Configs["namespace"] = "true"
	restricted.Configs["access"] = "acl"
	restricted.Configs["imports"] = "bank.orders"
	r.Commit(restricted)
	p := r.SessionOf("shop.app")
	p.Send(kafka.KeyInitProducerID, 3, initIdempotent)
	wantDenied(r, "shop.app/tester", permission("", "IDEMPOTENT_WRITE", "CLUSTER:kafka-cluster"))
	p.Send(kafka.KeyProduce, 9, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")))
	wantDenied(r, "shop.app/tester", permission("shop.app", "WRITE", "TOPIC:shop.orders", "--producer --topic shop.orders"))
	p.Send(kafka.KeyProduce, 9, ProduceTo("bank.orders", kafka.TopicID{}, 0, 1, Batch("a")))
	wantNoCommand(r, "shop.app/tester", "no member")
	p.Send(kafka.KeyMetadata, 3, lookUpTopic("bank.orders"))
	wantDenied(r, "shop.app/tester", permission("shop.app", "DESCRIBE", "TOPIC:bank.orders", "--operation read --topic bank.orders"))
}

func wantNoCommand(r *Fixture, client, advice string) {
	r.T.Helper()
	if got := rejections(r)[client]; got == nil || got.Denied.Commands != nil || !strings.Contains(got.Denied.Advice, advice) {
		r.T.Errorf("%s: got %+v, want no command and the advice %q", client, got, advice)
	}
}

func TestNoCommandOpensATopicToOtherTeamsOrToEveryone(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Commit(Team("shop", "shop"))
	r.ConnectAs("alice").Send(kafka.KeyMetadata, 3, lookUpTopic("shop.orders"))
	wantNoCommand(r, "alice/tester", "no member")
	r.Connect(PlainListener).Send(kafka.KeyMetadata, 3, lookUpTopic("orders"))
	wantNoCommand(r, "ANONYMOUS/tester", "no login")
}

func failLogin(r *Fixture, clientID, user string) {
	p := r.Connect(SASLListener)
	p.ClientID = clientID
	Handshake(p, 1, auth.Plain)
	Authenticate(p, 2, "\x00"+user+"\x00outdated")
}

func TestFailedLoginShowsAsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithACLs)
		failLogin(r, "first", "alice")
		failLogin(r, "billing", "alice")
		failLogin(r, "typo", "a-password")
		r.ConnectAs("alice") // with another client ID
		failure := &usage.Rejection{
			At: time.Now().UTC(), Error: "SASL_AUTHENTICATION_FAILED", Message: "login from 10.0.0.7: " + auth.InvalidCredentials().Error(),
		}
		want := map[string]*usage.Rejection{"alice/first": failure, "alice/billing": failure, "_unknown/typo": failure}
		if diff := cmp.Diff(want, rejections(r)); diff != "" {
			t.Errorf("rejections (-want +got):\n%s", diff)
		}
		time.Sleep(usage.RejectionWindow)
		if got := rejections(r); len(got) > 0 {
			t.Errorf("after a minute: got %v, want none", got)
		}
	})
}

func TestClientThatTriesSeveralMechanismsIsNotRejected(t *testing.T) {
	r := NewFixture(t, WithACLs)
	Handshake(r.Connect(SASLListener), 1, "GSSAPI")
	failLogin(r, "tester", "alice")
	if got := rejections(r); got["_unknown/tester"] == nil || got["alice/tester"] == nil {
		t.Errorf("got %v, want both attempts", got)
	}
	r.ConnectAs("alice")
	if got := rejections(r); len(got) > 0 {
		t.Errorf("after the login: got %v, want none", got)
	}
}

func TestClientWithoutALoginShowsAsRejected(t *testing.T) {
	r := NewFixture(t, WithACLs)
	if _, err := r.Connect(SASLListener).Try(kafka.KeyMetadata, 3, lookUpTopic("orders")); err == nil {
		t.Fatal("the request was served")
	}
	if got := rejections(r)["_unknown/tester"]; got == nil || !strings.Contains(got.Message, "Metadata request before authentication") {
		t.Errorf("got %+v, want the request that came instead of a login", got)
	}
}
