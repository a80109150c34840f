package auth

import (
	"iter"
	"sync"

	"kaasd/internal/kafka"
)

// ScramSource is one immutable version of a set of SCRAM credentials.
type ScramSource interface {
	Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool)
	Scrams(m kafka.ScramMechanism) iter.Seq2[string, kafka.ScramCredential]
}

// APICredentials are the credentials set through the Kafka API.
type APICredentials interface {
	ScramSource
	ScramVersion() int // changes with them
}

// FileCredentials are the credentials in the credentials file.
type FileCredentials interface {
	ScramSource
	Plain(user string) (check func(password string) bool, ok bool)
	Checksum() string
}

// Credentials combines the credentials file with the SCRAM credentials set through
// the Kafka API. For each user and mechanism, the API takes precedence.
type Credentials struct {
	api    func() APICredentials
	file   func() FileCredentials
	static ScramUsers // only counted in profiles; a login looks them up in Options.Static

	mu     sync.Mutex
	cached *profileCache // nil before the first SCRAM login
}

var _ Secrets = (*Credentials)(nil)

// NewCredentials returns Credentials that follow the current versions of both sources.
func NewCredentials(api func() APICredentials, file func() FileCredentials, static ScramUsers) *Credentials {
	return &Credentials{api: api, file: file, static: static}
}

// profileCache holds the SCRAM profiles for one version of the credentials.
type profileCache struct {
	apiVersion int
	fileHash   string // not the file's content, which would stay in memory after a reload
	profiles   map[kafka.ScramMechanism]*ScramProfiles
}

// Scram implements Secrets.
func (s *Credentials) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	if c, ok := s.api().Scram(user, m); ok {
		return c, true
	}
	return s.file().Scram(user, m)
}

// Plain implements Secrets. The Kafka API cannot set PLAIN passwords.
func (s *Credentials) Plain(user string) (check func(password string) bool, ok bool) {
	return s.file().Plain(user)
}

// Profiles returns the profiles of the active credentials. They are computed at
// the first login after a change, so that adding users one by one does not scan
// all users each time.
func (s *Credentials) Profiles(m kafka.ScramMechanism) *ScramProfiles {
	api, file := s.api(), s.file()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cached == nil || s.cached.apiVersion != api.ScramVersion() || s.cached.fileHash != file.Checksum() {
		s.cached = &profileCache{api.ScramVersion(), file.Checksum(), map[kafka.ScramMechanism]*ScramProfiles{}}
		for _, m := range kafka.ScramMechanisms {
			s.cached.profiles[m] = NewScramProfiles(s.active(api, file, m))
		}
	}
	return s.cached.profiles[m]
}

// active yields each user's effective credential for the mechanism.
func (s *Credentials) active(api, file ScramSource, m kafka.ScramMechanism) iter.Seq[kafka.ScramCredential] {
	return func(yield func(kafka.ScramCredential) bool) {
		for _, c := range api.Scrams(m) {
			if !yield(c) {
				return
			}
		}
		for name, c := range file.Scrams(m) {
			if _, overridden := api.Scram(name, m); !overridden && !yield(c) {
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
