package tenantconfig

import (
	"context"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// This file serves the broker config kaasd.plan to a client that may make the proposed change.

var planProperty = metadata.Property{Type: metadata.String, Doc: "the effects of a proposed change of tenants, as JSON"}

// PlanEntry returns the config that holds a plan.
func PlanEntry(plan tenantplan.Plan) metadata.Entry {
	v := metadata.Value{Name: tenantplan.Config, Text: plan.Encode(), Source: metadata.FromDefault}
	return metadata.Entry{Value: v, Property: &planProperty}
}

// VisibleEffects returns the effects of a valid edit, without the names that the client may not see.
func (s *Service) VisibleEffects(ctx context.Context, c Client, edit stored.Edit, cleanup tenantplan.Cleanup) (plan tenantplan.Plan, err error) {
	state, err := s.broker.State(ctx, c.Image)
	if err != nil {
		return plan, err
	}
	if err := c.checkRemoval(state, tenantplan.Removal{Edit: edit, Cleanup: cleanup}); err != nil {
		return plan, err
	}
	full := tenantplan.Make(state, edit, cleanup)
	for i := range full.Effects {
		c.redact(&full.Effects[i])
	}
	plan.Merge(full) // effects that differ only in hidden names become one
	return plan, nil
}

// checkRemoval returns an error if the client would overlook, or fail to delete, a part of a cleanup.
func (c Client) checkRemoval(s tenantplan.State, r tenantplan.Removal) (err error) {
	need := func(isRemoved bool, resource kafka.Resource, ops ...kafka.Operation) {
		for _, op := range ops {
			if isRemoved && err == nil && !c.IsAuthorized(op, resource) {
				c.LogDenial(op, resource)
				err = kafka.Errorf(kafka.CodeOf(c.NoPermission(op, resource)),
					"the deletion needs %s on each %s that begins with %q, which %s does not have (add such an ACL, or use a super user)",
					joinOperations(ops), resource.Type, r.Old.OfName(resource.Name).Prefix, c.Principal)
			}
		}
	}
	for _, t := range s.Image.Topics() {
		if r.RemovesData(t.Name) && !s.Image.Broker.DeleteTopics {
			return kafka.Errorf(kafka.TopicDeletionDisabled, "the tenant's topics cannot be deleted, because delete.topic.enable is false")
		}
		need(r.RemovesData(t.Name), kafka.TopicResource(t.Name), kafka.OpDescribe, kafka.OpDelete)
	}
	for _, group := range s.Groups {
		need(r.RemovesData(group), kafka.GroupResource(group), kafka.OpDelete)
	}
	for _, id := range s.TransactionalIDs {
		need(r.RemovesData(id), kafka.TransactionalIDResource(id), kafka.OpDescribe, kafka.OpWrite)
	}
	for _, group := range s.Image.ConfiguredGroups() {
		need(r.Cleans(r.Old.OfName(group)), kafka.GroupResource(group), kafka.OpDescribeConfigs, kafka.OpAlterConfigs)
	}
	for _, t := range s.Image.DelegationTokens() {
		if t.ExpiryTime >= s.Now && r.RemovesToken(t) && !c.MayDescribeToken(t) {
			return kafka.Errorf(kafka.DelegationTokenAuthorizationFailed,
				"the deletion needs DESCRIBE_TOKENS on the tenant's users, which %s does not have (add such an ACL, or use a super user)",
				c.Principal)
		}
	}
	return err
}

func joinOperations(ops []kafka.Operation) string {
	var names []string
	for _, op := range ops {
		names = append(names, op.String())
	}
	return strings.Join(names, " and ")
}

// redact removes the names that the client may not describe, and gives the others their local form.
func (c Client) redact(e *tenantplan.Effect) {
	seesCluster := c.IsAuthorized(kafka.OpDescribe, kafka.Cluster)
	seesConfigs := c.IsAuthorized(kafka.OpDescribeConfigs, kafka.Cluster)
	resource := func(of func(string) kafka.Resource, isListed bool) func(string) (string, bool) {
		return func(name string) (string, bool) {
			if e.Kind == tenantplan.Redirect {
				return name, isListed || c.IsAuthorized(kafka.OpDescribe, of(e.From+name))
			}
			return c.Names.Local(of(name)), isListed || c.IsAuthorized(kafka.OpDescribe, of(name))
		}
	}
	showUser := c.userFilter()
	show := func(name string) (string, bool) { return name, seesCluster }
	switch e.Of {
	case tenantplan.OfTopic:
		show = c.withGrantedImports(resource(kafka.TopicResource, false))
	case tenantplan.OfImport:
		seesKeys := seesConfigs || c.Names != nil // an admin can change only its own
		show = func(name string) (string, bool) { return name, seesKeys }
		if !seesKeys {
			e.From, e.To = "", ""
		}
	case tenantplan.OfGroup:
		show = resource(kafka.GroupResource, seesCluster)
	case tenantplan.OfGroupConfig:
		show = resource(kafka.GroupResource, seesConfigs)
	case tenantplan.OfTransactionalID:
		show = resource(kafka.TransactionalIDResource, false)
	case tenantplan.OfQuota:
		show = func(name string) (string, bool) { return name, seesConfigs }
	case tenantplan.OfToken:
		visible := map[string]bool{}
		for _, t := range c.Image.DelegationTokens() {
			visible[t.ID] = c.MayDescribeToken(t)
		}
		show = func(id string) (string, bool) { return id, visible[id] }
	}
	e.Names = e.Names.Visible(show)
	e.Users = e.Users.Visible(showUser)
	e.Connected = e.Connected.Visible(showUser)
	hasLimits := e.Kind == tenantplan.LimitEnd || e.Kind == tenantplan.Retention
	if hasLimits && !seesConfigs {
		e.From, e.Limits = "", ""
	}
	if !seesCluster && e.Hosts != "" {
		e.Hosts = "from some addresses"
	}
}

// withGrantedImports makes show accept the topics that a member may describe once they are imported.
// They keep their full names, because the change can give the local ones to other topics.
func (c Client) withGrantedImports(show func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		if r := kafka.TopicResource(name); c.ACLs != nil && !c.Names.Contains(r) {
			return name, c.ACLs.GrantsImport(c.Image, c.Caller, kafka.OpDescribe, r)
		}
		return show(name)
	}
}

// userFilter is VisibleUsers for a tenantplan.List. It logs no denial.
func (c Client) userFilter() func(user string) (string, bool) {
	if !c.IsAuthorized(kafka.OpDescribe, kafka.Cluster) && c.MemberOf(c.Image, kafka.OpDescribe) == nil {
		return func(string) (string, bool) { return "", false }
	}
	visible, err := c.VisibleUsers(kafka.OpDescribe)
	return func(user string) (string, bool) { return user, err == nil && (visible == nil || visible(user)) }
}
