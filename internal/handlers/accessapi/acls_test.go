package accessapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func TestACLs(t *testing.T) {
	fs := vfs.Memory()
	on := func(s *Setup) { WithACLs(s); s.FS = fs }
	r := NewFixture(t, on)
	c := r.ConnectAs("admin")
	good := []message.CreateAclsCreation{
		Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "orders"),
		Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "orders", Deny),
		Rule("User:alice", kafka.OpWrite, kafka.ResourceTopic, "ord\xff", Prefixed),
		Rule("User:*", kafka.OpDescribe, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:bob", kafka.OpAll, kafka.ResourceGroup, "*"),
		Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "orders"), // duplicate
	}
	if diff := cmp.Diff(make([]kafka.Code, 6), CreateACLs(c, good...)); diff != "" {
		t.Error(diff)
	}
	all := []string{
		"2 orders 3: User:alice * 3 2", "2 orders 3: User:alice * 3 3", "2 ord\xff 4: User:alice * 4 3",
		"3 * 3: User:bob * 2 3", "4 kafka-cluster 3: User:* * 8 3",
	}
	if diff := cmp.Diff(all, ListACLs(c, EveryACL)); diff != "" {
		t.Error(diff)
	}
	r.Stop()
	r = NewFixture(t, on)
	c = r.ConnectAs("admin")
	if diff := cmp.Diff(all, ListACLs(c, EveryACL)); diff != "" {
		t.Errorf("after a restart: %s", diff)
	}
	var gone message.DeleteAclsResponse
	c.Get(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{
		{ResourceTypeFilter: 2, ResourceNameFilter: new("ord\xffers"), PatternTypeFilter: 2, Operation: 1, PermissionType: 1},
		{ResourceTypeFilter: 1, PatternTypeFilter: 1, PrincipalFilter: new("User:alice"), Operation: 1, PermissionType: 1},
		{ResourceTypeFilter: 9, PatternTypeFilter: 1, Operation: 1, PermissionType: 1},
		{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1, HostFilter: new("10.0.0.1")},
	}}, &gone)
	var found []string
	for _, f := range gone.FilterResults {
		found = append(found, fmt.Sprint(f.ErrorCode, " ", len(f.MatchingACLs)))
	}
	if diff := cmp.Diff([]string{"NONE 1", "NONE 3", "INVALID_REQUEST 0", "NONE 0"}, found); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(all[3:], ListACLs(c, EveryACL)); diff != "" {
		t.Errorf("after the removal: %s", diff)
	}
	if n := r.Lines.FilterLoggerName("audit").Len(); n != 4 {
		t.Errorf("got %d audit lines, want 4: three deletions and one rejection", n)
	}
}

func TestDeleteACLsLimitsMatches(t *testing.T) {
	c := NewFixture(t, WithACLs).ConnectAs("admin")
	const acls = 501
	CreateACLs(c, Many(acls, func(i int) message.CreateAclsCreation {
		return Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, fmt.Sprint("t", i))
	})...)
	remove := func(filters int) (codes map[kafka.Code]int) {
		codes = map[kafka.Code]int{}
		resp := c.Send(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: Many(filters, func(int) message.DeleteAclsFilter {
			return message.DeleteAclsFilter{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}
		})}).Message.(*message.DeleteAclsResponse)
		for _, f := range resp.FilterResults {
			codes[f.ErrorCode] += 1 + len(f.MatchingACLs)
		}
		return codes
	}
	filters := request.MaxRequestItems/acls + 1
	if diff := cmp.Diff(map[kafka.Code]int{kafka.InvalidRequest: filters}, remove(filters)); diff != "" {
		t.Errorf("too many: %s", diff)
	}
	if n := len(ListACLs(c, EveryACL)); n != acls {
		t.Errorf("%d of %d ACLs are left", n, acls)
	}
	if diff := cmp.Diff(map[kafka.Code]int{kafka.NoError: 2 * (1 + acls)}, remove(2)); diff != "" {
		t.Errorf("twice: %s", diff)
	}
}

func TestDeleteACLsLimitsComparisons(t *testing.T) {
	c := NewFixture(t, WithACLs).ConnectAs("admin")
	const acls, filters = 1000, 5001
	CreateACLs(c, Many(acls, func(i int) message.CreateAclsCreation {
		return Rule(fmt.Sprint("User:u", i), kafka.OpRead, kafka.ResourceTopic, "t")
	})...)
	remove := func(byPrincipal bool) kafka.Code {
		return c.Send(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: Many(filters, func(i int) message.DeleteAclsFilter {
			f := message.DeleteAclsFilter{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1, HostFilter: new("192.0.2.1")}
			if byPrincipal {
				f.PrincipalFilter = new(fmt.Sprint("User:u", i))
			}
			return f
		})}).Message.(*message.DeleteAclsResponse).FilterResults[0].ErrorCode
	}
	if code := remove(false); code != kafka.InvalidRequest {
		t.Errorf("by host: got %v, want INVALID_REQUEST", code)
	}
	if code := remove(true); code != kafka.NoError {
		t.Errorf("by host and principal: got %v, want no error", code)
	}
}

func TestBadACLs(t *testing.T) {
	c := NewFixture(t, WithACLs).ConnectAs("admin")
	number := func(f func(*message.CreateAclsCreation)) message.CreateAclsCreation {
		return Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "t", f)
	}
	got := CreateACLs(c,
		Rule("alice", kafka.OpRead, kafka.ResourceTopic, "t"), Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, ""),
		Rule("User:alice", kafka.OpRead, kafka.ResourceCluster, "wrong"), Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "good"),
		number(func(a *message.CreateAclsCreation) { a.ResourceType = 1 }), number(func(a *message.CreateAclsCreation) { a.ResourcePatternType = 2 }),
		number(func(a *message.CreateAclsCreation) { a.Operation = 1 }), number(func(a *message.CreateAclsCreation) { a.PermissionType = 1 }),
		number(func(a *message.CreateAclsCreation) { a.Operation = 120 }), number(func(a *message.CreateAclsCreation) { a.ResourceType = -5 }),
	)
	if diff := cmp.Diff([]kafka.Code{42, 42, 42, 0, 42, 42, 42, 42, 42, 42}, got); diff != "" {
		t.Error(diff)
	}
	if got := ListACLs(c, message.DescribeAclsRequest{ResourceTypeFilter: 1, PatternTypeFilter: 0, Operation: 1, PermissionType: 1}); got[0] != "INVALID_REQUEST" {
		t.Errorf("a filter of an unknown pattern type: %v", got)
	}
	if got := ListACLs(c, EveryACL); len(got) != 1 {
		t.Errorf("got ACLs %v, want only the valid one", got)
	}
}

// At the memory budget, creating an existing ACL still succeeds, and a deletion frees
// capacity.
func TestACLsAreBounded(t *testing.T) {
	soak.NeverRaced(t)
	c := NewFixture(t, WithACLs).ConnectAs("admin")
	long := func(i int) message.CreateAclsCreation {
		x := strings.Repeat("x", 4000)
		return Rule(fmt.Sprintf("User:%06d%s", i, x), kafka.OpRead, kafka.ResourceTopic, fmt.Sprintf("%06d%s", i, x), func(a *message.CreateAclsCreation) { a.Host = x })
	}
	created := 0
	for full := false; !full; {
		all := make([]message.CreateAclsCreation, 400)
		for i := range all {
			all[i] = long(created + i)
		}
		codes := CreateACLs(c, all...)
		if i := slices.Index(codes, kafka.PolicyViolation); i >= 0 {
			codes, full = codes[:i], true
		}
		created += len(codes)
	}
	if got := CreateACLs(c, long(0), long(created), Rule("User:u", kafka.OpRead, kafka.ResourceTopic, strings.Repeat("n", 4097))); !slices.Equal(got, []kafka.Code{0, 44, 42}) {
		t.Errorf("existing ACL, new ACL, 4097-byte name: got %v, want 0, 44, 42", got)
	}
	first := long(0).ResourceName
	var gone message.DeleteAclsResponse
	c.Get(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{{
		ResourceTypeFilter: 1, ResourceNameFilter: &first, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}}}, &gone)
	if got := CreateACLs(c, long(created)); got[0] != 0 {
		t.Errorf("after a deletion: got %v, want 0", got)
	}
}

func TestACLAPIsRequireAuthorizerAndPermission(t *testing.T) {
	for _, c := range []struct {
		name string
		code kafka.Code
		c    *Peer
	}{
		{"no authorizer", kafka.SecurityDisabled, NewFixture(t).Connect(PlainListener)},
		{"no permission", kafka.ClusterAuthorizationFailed, NewFixture(t, WithACLs).ConnectAs("alice")},
		{"unrelated permission", kafka.ClusterAuthorizationFailed, NewFixture(t, WithAuthorizer("ALTER_CONFIGS CLUSTER:kafka-cluster")).Connect(PlainListener)},
	} {
		t.Run(c.name, func(t *testing.T) {
			some := Rule("User:alice", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name)
			if diff := cmp.Diff([]kafka.Code{c.code, c.code}, CreateACLs(c.c, some, some)); diff != "" {
				t.Error(diff)
			}
			if diff := cmp.Diff([]string{c.code.String()}, ListACLs(c.c, EveryACL)); diff != "" {
				t.Error(diff)
			}
			var gone message.DeleteAclsResponse
			c.c.Get(kafka.KeyDeleteAcls, 1, &message.DeleteAclsRequest{Filters: make([]message.DeleteAclsFilter, 2)}, &gone)
			if len(gone.FilterResults) != 2 || gone.FilterResults[1].ErrorCode != c.code || gone.FilterResults[1].ErrorMessage == nil {
				t.Errorf("got %+v", gone)
			}
		})
	}
}
