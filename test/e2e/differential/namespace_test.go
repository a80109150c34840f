//go:build e2e

package differential

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// A tenant is the name of a stored tenant with a namespace, or empty outside of one. Its admin
// connects from ownerHost. Its other member connects from guestHost, and has only the rights
// that ACLs give it.
type tenant string

const (
	comparedTenant tenant = "bakery"
	neighborTenant tenant = "library"
)

func (n tenant) prefix() string { return string(n) + "." }

// user returns the user who logs in from a host.
func (n tenant) user(host string) string {
	switch host {
	case ownerHost:
		return string(n) + "-admin"
	case guestHost:
		return string(n) + "-guest"
	}
	return harness.Operator
}

// hidden returns the texts that no response to a host may contain, not even in an error message.
func (n tenant) hidden(host string) []string {
	switch {
	case n == "" || host == operatorHost:
		return nil
	case n == comparedTenant:
		return []string{n.prefix(), string(neighborTenant)}
	}
	return []string{n.prefix(), string(comparedTenant)}
}

func (n tenant) logIn(conn net.Conn, host string) error {
	for _, req := range []kmsg.Request{
		&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"},
		&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + n.user(host) + "\x00" + harness.Password)},
	} {
		resp, err := exchange(conn, req, nil)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(errorCode(resp)); err != nil {
			return fmt.Errorf("log in as %s: %w", n.user(host), err)
		}
	}
	return nil
}

// runNamespace returns a namespace with a neighbor, on a cluster or, with 0 brokers, on a single node.
func runNamespace(t *testing.T, brokers int) *system {
	tenants := []tenant{comparedTenant, neighborTenant}
	users := []string{harness.Operator}
	for _, n := range tenants {
		users = append(users, n.user(ownerHost), n.user(guestHost))
	}
	name, flags := "namespace", kaasdFlags(commonSettings)
	if brokers > 0 {
		name = "namespace in a cluster"
		flags = append(flags, clusterShards)
	}
	b := harness.RunWithUsers(t, brokers, users, flags...)

	var systems []*system
	for _, n := range tenants {
		admin, guest := n.user(ownerHost), n.user(guestHost)
		b.StoreNamespace(t, string(n), "users="+admin+","+guest, "admins="+admin, "access=acl")
		systems = append(systems, kaasdSystem(t, name, n, b.All()...))
	}
	systems[0].neighbor = systems[1]
	return systems[0]
}

// neighborHistory returns the history that the neighbor runs beside h, with the same names.
func neighborHistory(h history) history {
	var interruptions []*action
	for _, st := range h.steps {
		if st.interrupts() {
			interruptions = append(interruptions, st.action)
		}
	}
	return generate(^h.seed, interruptions)
}

func (s *session) inNamespace() bool { return s.system.tenant != "" }

// guestPrincipal returns the principal of the connections from guestHost.
func (s *session) guestPrincipal() string {
	if !s.inNamespace() {
		return anonymous
	}
	return "User:" + s.system.tenant.user(guestHost)
}

// The functions below do the operator's part of a step. DENY rules and the quotas of other
// users are the operator's, so an admin can neither see nor change them.

// storeQuota repeats a change that the admin was refused, so that there is a quota to hide.
func (s *session) storeQuota(req *kmsg.AlterClientQuotasRequest) {
	if !s.inNamespace() {
		return
	}
	_, err := s.client.do(operatorHost, anyBroker, req) // some values are invalid
	s.check(err)
}

// storeDenyRule repeats the creation of a DENY rule that the admin was refused.
func (s *session) storeDenyRule(acl kmsg.CreateACLsRequestCreation) {
	if !s.inNamespace() || acl.PermissionType != kmsg.ACLPermissionTypeDeny {
		return
	}
	acl.ResourceName = s.system.tenant.prefix() + acl.ResourceName
	s.operate(anyBroker, &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{acl}})
}

// deleteDenyRules deletes the DENY rules that a filter matches, and adds them to the admin's
// response. Together they must equal Kafka's.
func (s *session) deleteDenyRules(filter kmsg.DeleteACLsRequestFilter, resp *kmsg.DeleteACLsResponse) {
	if !s.inNamespace() {
		return
	}
	prefix := s.system.tenant.prefix()
	filter.ResourceName = new(prefix + *filter.ResourceName)
	filter.PermissionType = kmsg.ACLPermissionTypeDeny
	req := &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{filter}}
	for _, acl := range s.operate(anyBroker, req).(*kmsg.DeleteACLsResponse).Results[0].MatchingACLs {
		acl.ResourceName = strings.TrimPrefix(acl.ResourceName, prefix)
		resp.Results[0].MatchingACLs = append(resp.Results[0].MatchingACLs, acl)
	}
}

// describeDenyRules adds the DENY rules that a request matches to the admin's response. If the
// admin could see them, they would be there twice.
func (s *session) describeDenyRules(req kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) {
	if !s.inNamespace() {
		return
	}
	prefix := s.system.tenant.prefix()
	req.ResourceName = new(prefix + *req.ResourceName)
	req.PermissionType = kmsg.ACLPermissionTypeDeny
	for _, denied := range s.operate(anyBroker, &req).(*kmsg.DescribeACLsResponse).Resources {
		denied.ResourceName = strings.TrimPrefix(denied.ResourceName, prefix)
		i := slices.IndexFunc(resp.Resources, func(r kmsg.DescribeACLsResponseResource) bool {
			return r.ResourceName == denied.ResourceName && r.ResourcePatternType == denied.ResourcePatternType
		})
		if i < 0 {
			resp.Resources = append(resp.Resources, denied)
			continue
		}
		resp.Resources[i].ACLs = append(resp.Resources[i].ACLs, denied.ACLs...)
	}
}
