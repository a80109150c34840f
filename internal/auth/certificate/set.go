package certificate

import (
	"crypto/sha256"
	"crypto/tls"
	"slices"
	"time"

	"go.uber.org/zap"
)

// ClientAuth is the client certificate policy of a listener (ssl.client.auth).
type ClientAuth string

// The policies, as in Kafka. With Requested, a certificate is optional but must
// be trusted if it is presented.
const (
	None      ClientAuth = "none"
	Requested ClientAuth = "requested"
	Required  ClientAuth = "required"
)

var clientAuths = map[ClientAuth]tls.ClientAuthType{
	None:      tls.NoClientCert,
	Requested: tls.VerifyClientCertIfGiven,
	Required:  tls.RequireAndVerifyClientCert,
}

// set is the immutable, parsed content of all files.
type set struct {
	sum       [sha256.Size]byte
	loaded    time.Time
	pairs     []*KeyPair
	clientCAs CABundle
	configs   map[ClientAuth]*tls.Config // has only None if there are no client CAs
}

func parse(f Files, c content, minVersion, maxVersion uint16) (*set, error) {
	pairs, err := f.keyPairs(c)
	if err != nil {
		return nil, err
	}
	s := &set{sum: f.sum(c), pairs: pairs}
	if f.HasClientCA() {
		if s.clientCAs, err = NewCABundle(f.clientCAs(c)[0]); err != nil {
			return nil, err
		}
	}
	s.configure(minVersion, maxVersion)
	return s, nil
}

func (s *set) configure(minVersion, maxVersion uint16) {
	var certs []tls.Certificate
	for _, p := range s.pairs {
		certs = append(certs, p.TLS)
	}
	s.configs = map[ClientAuth]*tls.Config{}
	for auth, kind := range clientAuths {
		if auth != None && s.clientCAs.Pool == nil {
			continue // a nil pool would trust the system's CAs
		}
		s.configs[auth] = &tls.Config{
			Certificates: certs, MinVersion: minVersion, MaxVersion: maxVersion,
			ClientAuth: kind, ClientCAs: s.clientCAs.Pool, VerifyConnection: CheckClientNames,
			// A client needs its whole response. Small records would only cost a system call for each kilobyte.
			DynamicRecordSizingDisabled: true,
		}
	}
}

// checkValidity checks the validity periods of the certificates that differ from
// the active set. Unchanged ones are skipped, so that an expired CA does not
// block the renewal of a key pair.
func (s *set) checkValidity(active *set, now time.Time) error {
	for _, p := range s.pairs {
		if slices.ContainsFunc(active.pairs, p.Equal) {
			continue
		}
		if err := p.CheckValidity(now); err != nil {
			return err
		}
	}
	if s.clientCAs.Equal(active.clientCAs) {
		return nil
	}
	return s.clientCAs.CheckValidity(now)
}

func (s *set) logProblems(log *zap.Logger, now time.Time) {
	for _, p := range s.pairs {
		if err := p.CheckValidity(now); err != nil {
			log.Error("serving a certificate that clients will reject", zap.Error(err))
		}
	}
	s.clientCAs.LogProblems(log, now)
}

// expiries returns the earliest expiry in each file or inline setting.
func (s *set) expiries() map[string]time.Time {
	all := map[string]time.Time{}
	for _, p := range s.pairs {
		all[p.origin.name()] = earlier(all[p.origin.name()], p.NotAfter)
	}
	if name := s.clientCAs.origin.name(); name != "" {
		all[name] = earlier(all[name], s.clientCAs.NotAfter(s.loaded))
	}
	return all
}

// notAfter returns the earliest expiry in the set.
func (s *set) notAfter() time.Time {
	var first time.Time
	for _, t := range s.expiries() {
		first = earlier(first, t)
	}
	return first
}
