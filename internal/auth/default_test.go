package auth

import (
	"testing"

	"kaasd/internal/kafka"
)

func TestDefaultAuthorizer(t *testing.T) {
	acl := func(permission kafka.Permission, user string, op kafka.Operation, r kafka.Resource) kafka.ACL {
		return kafka.ACL{
			Type: r.Type, Name: r.Name, Pattern: kafka.PatternLiteral,
			Principal: "User:" + user, Host: "*", Operation: op, Permission: permission,
		}
	}
	open, granted, denied := kafka.TopicResource("open"), kafka.TopicResource("granted"), kafka.TopicResource("denied")
	inFile := kafka.GroupResource("in-file")
	bobsTokens := kafka.Resource{Type: kafka.ResourceUser, Name: "User:bob"}
	m := &testMetadata{acls: NewIndex([]kafka.ACL{
		acl(kafka.PermissionAllow, "bob", kafka.OpRead, granted),
		acl(kafka.PermissionDeny, "alice", kafka.OpWrite, denied),
		acl(kafka.PermissionAllow, "scheduler", kafka.OpCreateTokens, bobsTokens),
		acl(kafka.PermissionAllow, "deploy", kafka.OpAlterConfigs, kafka.Cluster),
	})}
	s, err := NewDefault("User:admin", func() Metadata { return m })
	if err != nil {
		t.Fatal(err)
	}
	s.UseFile(NewIndex([]kafka.ACL{acl(kafka.PermissionAllow, "bob", kafka.OpRead, inFile)}))
	for _, c := range []struct {
		user string
		op   kafka.Operation
		r    kafka.Resource
		want bool
	}{
		{"alice", kafka.OpCreate, open, true},
		{"alice", kafka.OpDelete, open, true},
		{"alice", kafka.OpDescribe, kafka.Cluster, true},
		{"alice", kafka.OpDescribeConfigs, kafka.Cluster, true},
		{"alice", kafka.OpIdempotentWrite, kafka.Cluster, true},
		{"alice", kafka.OpAlter, kafka.Cluster, false},
		{"alice", kafka.OpAlterConfigs, kafka.Cluster, false},
		{"alice", kafka.OpClusterAction, kafka.Cluster, false},
		{"alice", kafka.OpCreate, kafka.Cluster, false},
		{"admin", kafka.OpAlter, kafka.Cluster, true},
		{"alice", kafka.OpCreateTokens, kafka.Resource{Type: kafka.ResourceUser, Name: "User:admin"}, false},
		{"alice", kafka.OpDescribe, kafka.Resource{Type: kafka.ResourceDelegationToken, Name: "id"}, false},
		{"scheduler", kafka.OpCreateTokens, bobsTokens, true},
		{"bob", kafka.OpRead, granted, true},
		{"alice", kafka.OpRead, granted, true},
		{"bob", kafka.OpRead, inFile, true},
		{"alice", kafka.OpRead, inFile, true},
		{"alice", kafka.OpWrite, denied, false},
		{"alice", kafka.OpRead, denied, true},
		{"bob", kafka.OpWrite, denied, true},
	} {
		for _, a := range []*Standard{s, s.At(m)} {
			if got := a.Authorize(Caller{Principal: kafka.User(c.user)}, c.op, c.r); got != c.want {
				t.Errorf("%s, %s on %s: got %v, want %v", c.user, c.op, c.r, got, c.want)
			}
		}
	}
}
