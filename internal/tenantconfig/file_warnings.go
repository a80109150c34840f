package tenantconfig

import (
	"go.uber.org/zap"

	"kaasd/internal/tenantplan"
)

// warnAboutEffects reports the harm that the file has accepted in order to take access away.
func (s *Service) warnAboutEffects(path string, effects []tenantplan.Effect, review tenantplan.Review) {
	for _, e := range effects {
		endsLetters := e.Kind == tenantplan.Letters || e.Kind == tenantplan.Copies
		if endsLetters || e.Kind == tenantplan.Incomplete || e.DivertsRecords() || len(review.Diverted(e)) > 0 {
			s.audit.Warn("check this effect of the tenant file", zap.String("file", path), zap.String("effect", e.Applied()))
		}
	}
}
