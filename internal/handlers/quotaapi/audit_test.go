package quotaapi_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// TestQuotaAudit compares the audit log of quota changes with testdata/audit.txt.
func TestQuotaAudit(t *testing.T) {
	var got strings.Builder
	record := func(r *Fixture, what string, p *Peer, validateOnly bool, entries ...message.AlterClientQuotasEntry) {
		Alter(p, validateOnly, entries...)
		fmt.Fprintf(&got, "%s\n----\n%s\n", what, r.TakeAuditLog())
	}
	const rate, percent, mutations, connections = kafka.ProducerByteRate, kafka.RequestPercentage, kafka.ControllerMutationRate, kafka.ConnectionCreationRate
	long := strings.Repeat("x", 300)

	r := NewFixture(t, WithKafkaModel, WithUsers)
	r.Quotas.SetCredentials(map[string]model.Limits{"alice": {rate: 1000, kafka.ConsumerByteRate: 2000}}, nil)
	p := r.ConnectAs("alice")
	record(r, "every kind of entity", p, false, Entry("user=alice", rate, 5.0), Entry("user", percent, 12.5), Entry("client-id=c", rate, 6.0), Entry("client-id", mutations, 0.5),
		Entry("user=a client-id=c", rate, 7.0), Entry("user client-id", rate, 8.0), Entry("ip=1.2.3.4", connections, 9.0), Entry("ip", connections, 10.0))
	record(r, "changed, removed, unchanged", p, false, Entry("user", percent, 25.0, mutations, 3.0), Entry("client-id=c", "-"+rate), Entry("ip=1.2.3.4", connections, 9.0),
		Entry("client-id=c user=a", rate, 8.0))
	record(r, "validate only", p, true, Entry("user=b", rate, 5.0), Entry("user=b client-id", rate, 0.0))
	record(r, "rejected", p, false, Entry("", rate, 5.0), Entry("group=g", rate, 5.0), Entry("user=", rate, 5.0), Entry("user=a ip=1.2.3.4", rate, 5.0), Entry("ip=1.2.3", rate, 5.0),
		Entry("user=a", connections, 5.0), Entry("user=b", "bogus", 5.0), Entry("user=c", rate, -1.0), Entry("user=d", rate, 1.5), Entry("user=e", rate, 5.0, "-"+rate),
		Entry("user=f", rate, 5.0), Entry("user=f", rate, 5.0), Entry("user=alice", "-"+kafka.ConsumerByteRate))
	record(r, "long and non-printable names", p, false, Entry("user="+long, rate, 5.0), Entry("client-id=\xff\x01\"", rate, 5.0),
		Entry("user=default", rate, 5.0), Entry("user=a,client-id", rate, 5.0))
	r.Journal.Fails = kafka.Hide(kafka.KafkaStorageError, os.ErrPermission)
	record(r, "storage failure", p, false, Entry("user=alice", rate, 6.0), Entry("user=z", rate, 0.0))
	denied := NewFixture(t, WithKafkaModel, WithAuthorizer())
	record(denied, "denied", denied.Connect(PlainListener), false, Entry("user=a", rate, 5.0), Entry("ip=1.2.3.4", "bogus", -1.0), Entry("user=a", rate, 5.0))
	user, p := withBase(t)
	record(user, "the user model", p, false, Entry("user=alice", rate, 5.0), Entry("client-id=c", rate, 5.0), Entry("user=bob", "bogus", 1.0))

	golden := filepath.Join("testdata", "audit.txt")
	if *rewrite {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Error(diff)
	}
}

// Many rejections produce a bounded number of bounded lines, and do not suppress the
// lines of other principals.
func TestAuditLogLimitsRejections(t *testing.T) {
	const many = 500
	long := strings.Repeat("x", 8000)
	name := func(i int) string { return fmt.Sprint(i, long) }
	scram, acls, quotas := &message.AlterUserScramCredentialsRequest{}, &message.CreateAclsRequest{}, []message.AlterClientQuotasEntry{}
	filters := &message.DeleteAclsRequest{}
	for i := range many {
		scram.Deletions = append(scram.Deletions, message.AlterUserScramCredentialsDeletion{Name: name(i), Mechanism: 1})
		acls.Creations = append(acls.Creations, message.CreateAclsCreation{ResourceType: 2, ResourceName: name(i), ResourcePatternType: 3, Principal: "User:a", Host: "*", Operation: 3, PermissionType: 3})
		filters.Filters = append(filters.Filters, message.DeleteAclsFilter{ResourceTypeFilter: 2, ResourceNameFilter: new(name(i)), PatternTypeFilter: 3, Operation: 3, PermissionType: 3})
		quotas = append(quotas, Entry("user="+name(i), kafka.ProducerByteRate, 5.0))
	}
	for what, request := range map[string]func(p *Peer){
		"quotas":      func(p *Peer) { Alter(p, false, quotas...) },
		"credentials": func(p *Peer) { p.Send(kafka.KeyAlterUserScramCredentials, 0, scram) },
		"ACLs":        func(p *Peer) { p.Send(kafka.KeyCreateAcls, 2, acls) },
		"filters":     func(p *Peer) { p.Send(kafka.KeyDeleteAcls, 2, filters) },
	} {
		t.Run(what, func(t *testing.T) {
			r := NewFixture(t, WithACLs)
			request(r.ConnectAs("alice"))
			first := r.TakeAuditLog()
			if lines := strings.Count(first, "\n"); lines == 0 || lines > 64 || len(first) > lines*4000 {
				t.Errorf("%d rejections produced %d lines with %d bytes, want 1 to 64 short lines", many, lines, len(first))
			}
			Alter(r.Connect(PlainListener), false, Entry("user=a", kafka.ProducerByteRate, 5.0))
			if got := r.TakeAuditLog(); strings.Count(got, "\n") != 1 {
				t.Errorf("another principal: got %q, want one line", got)
			}
		})
	}
}
