package tenantconfig

import (
	"slices"
	"sync"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/tenantplan"
)

// maxExposures bounds the warnings about one change, and the exposures that a broker remembers.
const maxExposures = 200

// exposures holds what the tenant file has opened since this broker started. No stored state
// tells a former member from a user who is meant to read everything.
type exposures struct {
	mu   sync.Mutex
	list []exposure // oldest first
}

type exposure struct {
	tenantplan.Exposure
	wasDeclared bool
}

// warnAboutEffects reports the harm that the file has accepted in order to take access away.
func (s *Service) warnAboutEffects(path string, effects []tenantplan.Effect, review tenantplan.Review) {
	log := s.audit.With(zap.String("file", path))
	var found []exposure
	for _, e := range effects {
		endsLetters := e.Kind == tenantplan.Letters || e.Kind == tenantplan.Copies
		if endsLetters || e.Kind == tenantplan.Incomplete || e.DivertsRecords() || len(review.Diverted(e)) > 0 {
			log.Warn("check this effect of the tenant file", zap.String("effect", e.Applied()))
		}
		for _, x := range review.Exposures(e, maxExposures-len(found)) {
			log.Warn("a user has left its namespace, and now reaches other tenants' data (remove the login or the rule)",
				zap.Stringer("principal", kafka.User(x.User)), zap.Stringer("rule", x.Rule), zap.String("effect", x.Effect.Applied()))
			found = append(found, exposure{x, s.hasDeclaredLogin(x.User)})
		}
	}
	s.exposures.mu.Lock()
	defer s.exposures.mu.Unlock()
	list := append(s.exposures.list, found...)
	s.exposures.list = slices.Delete(list, 0, max(0, len(list)-maxExposures))
}

func (s *Service) hasDeclaredLogin(user string) bool {
	return slices.Contains(s.broker.DeclaredUsers(user), user)
}

// FormerMembersWithAccess returns the users whom the tenant file has taken out of a namespace, and
// who still reach the other tenants' data that this has opened.
func (s *Service) FormerMembersWithAccess() []string {
	s.exposures.mu.Lock()
	defer s.exposures.mu.Unlock()
	var users []string
	for _, x := range s.exposures.list {
		canLogIn := !x.wasDeclared || s.hasDeclaredLogin(x.User)
		if canLogIn && x.IsOpen(s.metadata.Image().Tenants(), s.broker.Authorizer()) {
			users = append(users, x.User)
		}
	}
	return tenantplan.ListOf(users...).Names
}
