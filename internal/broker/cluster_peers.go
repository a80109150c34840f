//go:build !nocluster

package broker

import (
	"time"

	"kaasd/internal/cluster/peercheck"
	"kaasd/internal/cluster/registry"
)

// fileGrace outlasts the distribution of a changed file. Kubernetes takes about a minute.
const fileGrace = 2 * time.Minute

const credentialsSubject = "credentials.file"

func (c *clusterBackend) openPeerChecks() {
	access := peercheck.Access(c.b.cfg.Access)
	access.SuperUsers = c.b.cfg.SuperUsers()
	c.checks = peercheck.New(peercheck.Options{
		Peers: c.peers, Interval: c.b.cfg.Cluster.Lease, Access: access,
		Subjects: append(c.peerSubjects(), c.deletionSubjects()...),
		Brokers: func() []*registry.Broker {
			if !c.member.Serving() {
				return nil
			}
			return c.member.State().Brokers
		},
	}, c.b.log, c.b.reg)
}

// peerSubjects lists what each broker has a copy of. A broker without a file differs from
// one that has it.
func (c *clusterBackend) peerSubjects() []peercheck.Subject {
	b := c.b
	return []peercheck.Subject{{
		Name: credentialsSubject, Advice: "users and base quotas depend on the broker; give all the same file", Grace: fileGrace,
		Value: func() string { return peercheck.Conceal(b.saltKey, b.credentials.Status().SHA256) },
	}, {
		Name: "quota.policy.file", Advice: "limits depend on the broker; give all the same file", Grace: fileGrace,
		Value: func() string {
			var checksum string
			if p := b.policyStatus(); p != nil {
				checksum = p.SHA256
			}
			return peercheck.Conceal(b.saltKey, checksum)
		},
	}, {
		Name: "tenants.file", Advice: "changes of tenants wait until all have the same file", Grace: fileGrace,
		Value: func() string { return peercheck.Conceal(b.saltKey, b.tenantFile.Checksum()) },
	}, {
		Name: "quota overrides", Advice: "with quota.model=user, each broker has its own; repeat them with kaasd quota set, or use quota.model=kafka",
		Value: b.quotas.LocalOverridesChecksum,
	}}
}
