package tenantconfig

import (
	"context"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// maxAuditedEffects bounds the log lines of one change.
const maxAuditedEffects = 100

// Effects returns what an edit of the tenants of m does, as far as this broker knows. It does
// not validate the edit. It may wait for a coordinator, so it must not run inside a metadata update.
func (s *Service) Effects(ctx context.Context, m *metadata.Image, edit stored.Edit) (tenantplan.Plan, error) {
	if !tenantplan.HasEffects(edit) {
		return tenantplan.Plan{}, nil
	}
	state, err := s.broker.State(ctx, m)
	if err != nil {
		return tenantplan.Plan{}, err
	}
	return tenantplan.Make(state, edit, ""), nil
}

// AuditEffects logs what a stored edit does. state has the connections from before it closed any.
func (s *Service) AuditEffects(state tenantplan.State, e stored.Edit, by kafka.Principal) {
	for _, effect := range tenantplan.Make(state, e, "").Summary(maxAuditedEffects).Effects {
		s.audit.Info("effect of a tenant change", zap.Stringer("principal", by),
			zap.String("tenant", effect.Tenant), zap.String("kind", string(effect.Kind)), zap.String("effect", effect.Applied()))
	}
}
