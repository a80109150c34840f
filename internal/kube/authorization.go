package kube

import (
	"encoding/json"
	"fmt"
	"strings"

	"kaasd/internal/credstore"
)

// authorization is spec.authorization. It has its own error, because a user that is
// already synced keeps getting new passwords and quotas.
type authorization struct {
	present bool
	acls    json.RawMessage // in the format that the credentials file shares with Strimzi
	err     error
}

func parseAuthorization(raw json.RawMessage) authorization {
	var r specReader
	o := r.open("spec.authorization", raw)
	if !o.present() {
		return authorization{present: r.err != nil, err: r.err}
	}
	if kind := o.text("type"); kind != "simple" {
		o.fail("type", "%.64q is not supported (use simple)", kind)
	}
	a := authorization{present: true, acls: o.take("acls"), err: r.err}
	if unknown := r.unread(); a.err == nil && len(unknown) > 0 {
		a.err = fmt.Errorf("%.200s is not a known field (use type and acls)", strings.Join(unknown, ", "))
	}
	if a.err == nil && a.acls != nil {
		if err := credstore.CheckACLs(a.acls); err != nil {
			a.err = fmt.Errorf("spec.authorization.%w", err)
		}
	}
	return a
}

// authorizationProblem returns why the brokers would not enforce a, or nil.
func (p *planner) authorizationProblem(a authorization) *problem {
	switch {
	case a.err != nil:
		return problemf(reasonInvalidSpec, "%v", a.err)
	case a.present && !p.authorizer:
		return problemf(reasonACLsNotEnforced, "no authorizer is named, so the user would get more than spec.authorization allows "+
			"(set authorizer.class.name=acl in the chart's config; without the chart, also pass --authorizer to kaasd-sync)")
	}
	return nil
}

// grantsLogin reports whether e lets a user log in that could not with previous, which
// may be nil.
func (e *entry) grantsLogin(previous *entry) bool {
	return previous == nil || previous.AuthType == credstore.AuthExternal && e.AuthType != credstore.AuthExternal
}

// withACLsOf returns a copy of e with the ACLs of other.
func (e *entry) withACLsOf(other *entry) *entry {
	c := *e
	c.ACLs, c.encoded = other.ACLs, nil
	return &c
}
