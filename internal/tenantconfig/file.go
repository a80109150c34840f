package tenantconfig

import (
	"context"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

// This file stores what tenants.file declares, and describes the state of that file.

// ClusterPlan merges the Effects of all live brokers.
type ClusterPlan func(context.Context, tenantplan.Request) (tenantplan.Plan, error)

// StoreFile implements tenantfile.Broker.Store, with the checks of kaasd tenant apply.
func (s *Service) StoreFile(ctx context.Context, path string, updates tenantfile.Updates, planOf ClusterPlan) error {
	m := s.metadata.Image()
	edit, _, err := s.planFile(m, updates)
	if err != nil {
		// A default that locks a member out is the cause, and its credential only the symptom.
		return asObstacle(err, updates.Overwrites()...)
	}
	review := tenantplan.Review{Edit: edit, ACLs: []*auth.Index{m.ACLIndex()}}
	if standard, ok := s.broker.Authorizer().(*auth.Standard); ok {
		review.ACLs = append(review.ACLs, standard.File())
	}
	var plan tenantplan.Plan
	if tenantplan.HasEffects(edit) {
		plan, err = planOf(ctx, tenantplan.Request{Configs: updates.Values()})
		if err != nil {
			return err
		}
	}
	if err := obstacleIn(plan.Effects, review, updates); err != nil {
		return err
	}
	if err := s.CheckUnsubscribed(ctx, edit); err != nil {
		return asObstacle(err)
	}
	_, err = s.metadata.Update(ctx, func(d *metadata.Draft) error {
		_, changes, err := s.planFile(&d.Image, updates)
		if err != nil {
			return err
		}
		return d.Add(changes...)
	})
	if err != nil {
		return asObstacle(err)
	}
	s.AuditEdit(edit, []zap.Field{zap.String("file", path)})
	s.warnAboutEffects(path, plan.Effects, review)
	audit := watch.NewAudit(s.audit, path)
	defer audit.Close()
	for _, e := range plan.Effects {
		audit.Log("effect of a tenant change", zap.String("tenant", e.Tenant), zap.String("kind", string(e.Kind)),
			zap.String("effect", e.Applied()))
	}
	return nil
}

// planFile is Plan for the file. It has a change for each update, because
// FromFile changes even if no key does.
func (s *Service) planFile(m *metadata.Image, updates tenantfile.Updates) (stored.Edit, []metadata.Change, error) {
	for _, u := range updates {
		// A paused controller would otherwise undo what a later version of the file has applied.
		if m.Tenants().Get(u.Entry.Name) != u.Old {
			return stored.Edit{}, nil, tenantfile.ErrOutdated
		}
	}
	edit, changes, err := s.edit(m, updates.Values(), time.Now(), nil)
	if err != nil {
		return edit, nil, err
	}
	changes = slices.DeleteFunc(changes, func(c metadata.Change) bool {
		_, isReplaced := c.(metadata.TenantSet)
		return isReplaced
	})
	for _, u := range updates {
		next := edit.Next.Get(u.Entry.Name)
		changes = append(changes, metadata.TenantSet{Name: next.Name, Configs: next.Configs, FromFile: u.FromFile()})
	}
	return edit, changes, nil
}

// asObstacle tells a rejected change from a failure to store it.
func asObstacle(err error, reasons ...string) error {
	if code := kafka.CodeOf(err); code == kafka.InvalidConfig || code == kafka.PolicyViolation {
		return &tenantfile.Obstacle{Cause: tenantfile.Rejected, Reason: strings.Join(append(reasons, kafka.MessageOf(err)), "; ")}
	}
	return err
}

// obstacleIn decides whether updates with these effects need the operator's consent.
func obstacleIn(effects []tenantplan.Effect, review tenantplan.Review, updates tenantfile.Updates) error {
	o := &tenantfile.Obstacle{Cause: tenantfile.Overwrite}
	var stops []tenantplan.Effect // would stop kaasd tenant apply too
	doubts := review.Reimports()  // are only notes of that command
	for _, e := range effects {
		switch {
		case e.DivertsRecords() && review.Removes(e.Users):
			continue // a former member is meant to lose the tenant's topics
		case e.DivertsRecords():
			// The command stops only for a user who is connected. But none is at startup, and a retry
			// would succeed while a producer reconnects.
			e.Flag = tenantplan.FlagRedirect
			stops = append(stops, e)
		case e.Flag != "" && !e.Declared:
			stops = append(stops, e)
		case e.Kind == tenantplan.Incomplete && review.AddsToNamespace():
			doubts = append(doubts, e)
		default:
			doubts = append(doubts, review.Diverted(e)...)
		}
		if e.Flag != "" && !slices.Contains(o.Flags, e.Flag) {
			o.Flags = append(o.Flags, e.Flag)
		}
	}
	overwrites := updates.Overwrites()
	switch {
	case slices.Contains(o.Flags, tenantplan.FlagRedirect):
		o.Cause = tenantfile.Diversion
	case slices.Contains(o.Flags, tenantplan.FlagDeleteData):
		o.Cause = tenantfile.Retention
	case len(stops) > 0:
		o.Cause = tenantfile.Takeover
	case updates.AreRemovals() || len(doubts)+len(overwrites) == 0:
		return nil
	case len(doubts) > 0:
		o.Cause = tenantfile.Diversion
	}
	o.IsDoubt = len(stops) == 0
	reasons := append(review.Outsiders(effects), overwrites...)
	all := append(stops, doubts...)
	for _, e := range all[:min(len(all), maxAuditedEffects)] {
		if !slices.Contains(reasons, e.String()) {
			reasons = append(reasons, e.String())
		}
	}
	o.Reason = strings.Join(reasons, "; ")
	return o
}

// checkUndeclared rejects the deletion of a tenant that the file would create again. The code
// is not InvalidConfig, which kaasd tenant delete expects while the tenant has logins.
func (s *Service) checkUndeclared(t *stored.Tenant) error {
	if _, isDeclared := s.broker.File().Differences(t); isDeclared {
		return kafka.Errorf(kafka.PolicyViolation, "tenants.file declares tenant %q (remove its entry first)", t.Name)
	}
	return nil
}

var tenantFileProperty = metadata.Property{Type: metadata.String, Doc: "what tenants.file has not applied, as JSON"}

// fileConfig returns the config with a key, if it is one that describes the file.
func (s *Service) fileConfig(c Client, key string) []metadata.Entry {
	if s.broker.File() == nil {
		return nil
	}
	v := metadata.Value{Name: key, Source: metadata.FromDefault}
	name, last, _ := stored.SplitConfigName(key)
	switch t := c.Image.Tenants().Get(name); {
	case key == tenantfile.StatusConfig:
		v.Text = s.broker.File().Status().Encode()
	case t != nil && (last == tenantfile.DifferencesKey || last == tenantfile.KeptKey):
		differences, isDeclared := s.broker.File().Differences(t)
		if !isDeclared {
			return nil
		}
		v.Text = tenantfile.EncodeDifferences(last, differences)
	default:
		return nil
	}
	return []metadata.Entry{{Value: v, Property: &tenantFileProperty}}
}
