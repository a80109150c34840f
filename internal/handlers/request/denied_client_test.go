package handlers

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// rejections returns the rejected clients by "USER/CLIENT-ID".
func (r *fixture) rejections() map[string]*usage.Rejection {
	all := map[string]*usage.Rejection{}
	for _, c := range r.Quotas.Usage(time.Now(), report.UsageFilter{Rejected: true}).Clients {
		all[c.User+"/"+c.ClientID] = c.Rejected
	}
	return all
}

func (r *fixture) wantDenied(client string, want *usage.Permission) {
	r.t.Helper()
	var got *usage.Permission
	if rejection := r.rejections()[client]; rejection != nil {
		got = rejection.Denied
	}
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("the denial of %s (-want +got):\n%s", client, diff)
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
		{"write", kafka.KeyProduce, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")),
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
			r := newFixture(t, withACLs)
			r.topic("orders", 1)
			createACLs(r.connectAs("admin"), rule("User:alice", kafka.OpAll, kafka.ResourceTopic, "secret", deny))
			r.connectAs("alice").send(test.key, 3, test.req)
			r.wantDenied("alice/tester", test.want)
		})
	}
}

func TestDenialOfATopicOutlastsThatOfIdempotence(t *testing.T) {
	r := newFixture(t, withACLs)
	p := r.connectAs("alice")
	p.send(kafka.KeyProduce, 9, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")))
	p.send(kafka.KeyInitProducerID, 3, initIdempotent)
	r.wantDenied("alice/tester", permission("alice", "WRITE", "TOPIC:orders", "--producer --topic orders"))
}

func TestLookupsOfAToolAreNoRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, withACLs)
		want := permission("alice", "DESCRIBE", "GROUP:g", "--operation read --group g")
		r.connectAs("alice").send(kafka.KeyListGroups, 3, &message.ListGroupsRequest{})
		tool := r.connectAs("alice") // another connection
		tool.send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		tool.send(kafka.KeyMetadata, 3, lookUpTopic("orders"))
		r.wantDenied("alice/tester", nil)

		consumer := r.connectAs("alice")
		consumer.clientID = "consumer"
		consumer.send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		r.wantDenied("alice/consumer", want)

		time.Sleep(5 * time.Minute) // a service that has listed only at its start
		tool.send(kafka.KeyFindCoordinator, 3, lookUpGroup("g"))
		r.wantDenied("alice/tester", want)
	})
}

func TestDenialInANamespaceHasTheFullName(t *testing.T) {
	r := withNamespaces(t)
	restricted := team("shop", "shop")
	restricted.Configs["namespace"] = "true"
	restricted.Configs["access"] = "acl"
	restricted.Configs["imports"] = "bank.orders"
	r.commit(restricted)
	p := r.sessionOf("shop.app")
	p.send(kafka.KeyInitProducerID, 3, initIdempotent)
	r.wantDenied("shop.app/tester", permission("", "IDEMPOTENT_WRITE", "CLUSTER:kafka-cluster"))
	p.send(kafka.KeyProduce, 9, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")))
	r.wantDenied("shop.app/tester", permission("shop.app", "WRITE", "TOPIC:shop.orders", "--producer --topic shop.orders"))
	p.send(kafka.KeyProduce, 9, produceTo("bank.orders", kafka.TopicID{}, 0, 1, batch("a")))
	r.wantNoCommand("shop.app/tester", "no member")
	p.send(kafka.KeyMetadata, 3, lookUpTopic("bank.orders"))
	r.wantDenied("shop.app/tester", permission("shop.app", "DESCRIBE", "TOPIC:bank.orders", "--operation read --topic bank.orders"))
}

func (r *fixture) wantNoCommand(client, advice string) {
	r.t.Helper()
	if got := r.rejections()[client]; got == nil || got.Denied.Commands != nil || !strings.Contains(got.Denied.Advice, advice) {
		r.t.Errorf("%s: got %+v, want no command and the advice %q", client, got, advice)
	}
}

func TestNoCommandOpensATopicToOtherTeamsOrToEveryone(t *testing.T) {
	r := newFixture(t, withACLs)
	r.commit(team("shop", "shop"))
	r.connectAs("alice").send(kafka.KeyMetadata, 3, lookUpTopic("shop.orders"))
	r.wantNoCommand("alice/tester", "no member")
	r.connect(plainListener).send(kafka.KeyMetadata, 3, lookUpTopic("orders"))
	r.wantNoCommand("ANONYMOUS/tester", "no login")
}

func (r *fixture) failLogin(clientID, user string) {
	p := r.connect(saslListener)
	p.clientID = clientID
	handshake(p, 1, auth.Plain)
	authenticate(p, 2, "\x00"+user+"\x00outdated")
}

func TestFailedLoginShowsAsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, withACLs)
		r.failLogin("first", "alice")
		r.failLogin("billing", "alice")
		r.failLogin("typo", "a-password")
		r.connectAs("alice") // with another client ID
		failure := &usage.Rejection{
			At: time.Now().UTC(), Error: "SASL_AUTHENTICATION_FAILED", Message: "login from 10.0.0.7: " + auth.InvalidCredentials().Error(),
		}
		if diff := cmp.Diff(map[string]*usage.Rejection{"alice/billing": failure, "_unknown/typo": failure}, r.rejections()); diff != "" {
			t.Errorf("rejections (-want +got):\n%s", diff)
		}
		time.Sleep(usage.RejectionWindow)
		if got := r.rejections(); len(got) > 0 {
			t.Errorf("after a minute: got %v, want none", got)
		}
	})
}

func TestClientThatTriesSeveralMechanismsIsNotRejected(t *testing.T) {
	r := newFixture(t, withACLs)
	handshake(r.connect(saslListener), 1, "GSSAPI")
	r.failLogin("tester", "alice")
	if got := r.rejections(); got["_unknown/tester"] == nil || got["alice/tester"] == nil {
		t.Errorf("got %v, want both attempts", got)
	}
	r.connectAs("alice")
	if got := r.rejections(); len(got) > 0 {
		t.Errorf("after the login: got %v, want none", got)
	}
}

func TestClientWithoutALoginShowsAsRejected(t *testing.T) {
	r := newFixture(t, withACLs)
	if _, err := r.connect(saslListener).try(kafka.KeyMetadata, 3, lookUpTopic("orders")); err == nil {
		t.Fatal("the request was served")
	}
	if got := r.rejections()["_unknown/tester"]; got == nil || !strings.Contains(got.Message, "Metadata request before authentication") {
		t.Errorf("got %+v, want the request that came instead of a login", got)
	}
}
