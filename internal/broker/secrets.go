package broker

import (
	"iter"
	"sync"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/config"
	"kaasd/internal/credstore"
	"kaasd/internal/handlers"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// configureSASL fills in the SASL options and returns the source of credentials.
func (b *Broker) configureSASL(o *handlers.Options) (auth.Secrets, error) {
	static, err := auth.NewScramUsers(b.cfg.ScramUsers, b.saltKey)
	if err != nil {
		return nil, err
	}
	s := &secrets{metadata: b.metadata, file: b.credentials, static: static}
	o.SASL = auth.Options{SaltKey: b.saltKey, Profiles: s.profiles, Static: auth.StaticUsers{Scram: static}}
	o.ListenerMechanisms, o.PlainUsers = b.cfg.ListenerSASLMechanisms, b.cfg.PlainUsers
	o.SessionLifetimes = b.cfg.SessionLifetimes
	b.configureTokens(o)
	return s, nil
}

// secrets combines the credentials file with the SCRAM credentials set through
// the Kafka API. For each user and mechanism, the API takes precedence.
type secrets struct {
	metadata *metadata.Store
	file     *credstore.Store
	static   auth.ScramUsers // only counted in profiles; auth looks these users up itself

	mu     sync.Mutex
	cached *profileCache // nil before the first SCRAM login
}

// profileCache holds the SCRAM profiles for one version of the credentials.
type profileCache struct {
	apiVersion int
	fileHash   string // not the snapshot, which would stay in memory after a reload
	profiles   map[kafka.ScramMechanism]*auth.ScramProfiles
}

var _ auth.Secrets = (*secrets)(nil)

// Scram implements auth.Secrets.
func (s *secrets) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	if c, ok := s.metadata.Image().Scram(user, m); ok {
		return c, true
	}
	return s.file.Scram(user, m)
}

// Plain implements auth.Secrets. The Kafka API cannot set PLAIN passwords.
func (s *secrets) Plain(user string) (check func(password string) bool, ok bool) {
	return s.file.Plain(user)
}

// profiles returns the profiles of the active credentials. They are computed at
// the first login after a change, so that adding users one by one does not scan
// all users each time.
func (s *secrets) profiles(m kafka.ScramMechanism) *auth.ScramProfiles {
	image, file := s.metadata.Image(), s.file.Snapshot()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cached == nil || s.cached.apiVersion != image.ScramVersion() || s.cached.fileHash != file.SHA256 {
		s.cached = &profileCache{image.ScramVersion(), file.SHA256, map[kafka.ScramMechanism]*auth.ScramProfiles{}}
		for _, m := range kafka.ScramMechanisms {
			s.cached.profiles[m] = auth.NewScramProfiles(s.active(image, file, m))
		}
	}
	return s.cached.profiles[m]
}

// active yields each user's effective credential for the mechanism.
func (s *secrets) active(image *metadata.Image, file *credstore.Snapshot, m kafka.ScramMechanism) iter.Seq[kafka.ScramCredential] {
	return func(yield func(kafka.ScramCredential) bool) {
		for _, c := range image.Scrams(m) {
			if !yield(c) {
				return
			}
		}
		for name := range file.Users {
			c, ok := file.Scram(name, m)
			if _, overridden := image.Scram(name, m); ok && !overridden && !yield(c) {
				return
			}
		}
		for name, c := range s.static[m] {
			if _, overridden := s.Scram(name, m); !overridden && !yield(c) {
				return
			}
		}
	}
}

// warnAboutMutationRates reports base quotas that the user model does not have.
func (b *Broker) warnAboutMutationRates(file *credstore.Snapshot) {
	count := 0
	for _, u := range file.Users {
		if u.Quotas[kafka.ControllerMutationRate] > 0 {
			count++
		}
	}
	if count > 0 && b.cfg.Quota.Model != config.KafkaModel {
		b.log.Warn("credentials: controllerMutationRate is not enforced; set quota.model=kafka to activate it", zap.Int("count", count))
	}
}
