package metadata

import (
	"testing"

	"kaasd/internal/kafka"
)

// Earlier releases accepted any host.
func TestStoredACLWithMalformedRangeLoadsAndCanBeDeleted(t *testing.T) {
	acl := kafka.ACL{
		Type: kafka.ResourceTopic, Name: "orders", Pattern: kafka.PatternLiteral,
		Principal: "User:alice", Host: "127.0.0.0/40", Operation: kafka.OpRead, Permission: kafka.PermissionDeny,
	}
	log := &memoryLog{}
	commit(t, open(t, log), NewACLCreated(acl))
	s := open(t, log)
	if !s.Image().HasACL(acl) {
		t.Fatal("the ACL is missing after replay")
	}
	commit(t, s, NewACLDeleted(acl))
	if open(t, log).Image().HasACL(acl) {
		t.Error("the deleted ACL is back after replay")
	}
}
