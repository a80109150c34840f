package metadata

import (
	"fmt"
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

// BenchmarkAddACL is the work of one CreateAcls under the commit lock, without the append.
func BenchmarkAddACL(b *testing.B) {
	for _, shape := range []struct {
		name string
		acl  func(i int) kafka.ACL
	}{
		{"ten-per-user", func(i int) kafka.ACL { return rule(fmt.Sprint("topic-", i), fmt.Sprint("User:u", i/10), "*") }},
		{"one-user", func(i int) kafka.ACL { return rule(fmt.Sprint("topic-", i), "User:u", "*") }},
		{"one-topic", func(i int) kafka.ACL { return rule("topic", fmt.Sprint("User:u", i), "*") }},
	} {
		for _, n := range []int{1000, 10_000} {
			b.Run(fmt.Sprintf("%s/acls=%d", shape.name, n), func(b *testing.B) {
				d := newImage(&Options{}).edit()
				for i := range n {
					if err := d.Add(NewACLCreated(shape.acl(i))); err != nil {
						b.Fatal(err)
					}
				}
				m, next := d.done(), NewACLCreated(shape.acl(n))
				b.ReportAllocs()
				for b.Loop() {
					if err := m.edit().Add(next); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
