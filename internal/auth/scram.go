package auth

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"strconv"

	"kaasd/internal/kafka"
)

// scramLogin is the server side of SCRAM (RFC 5802, section 5).
type scramLogin struct {
	mechanism kafka.ScramMechanism
	secrets   Secrets
	options   Options
	nonce     string // the server nonce: printable, without commas

	first       *clientFirst // nil until the first token
	serverFirst string
	credential  kafka.ScramCredential
	known       bool // credential is real, not a decoy
	static      bool
	delegated   *Token
}

func newScramLogin(m kafka.ScramMechanism, s Secrets, o Options, nonce string) *scramLogin {
	return &scramLogin{mechanism: m, secrets: s, options: o, nonce: nonce}
}

func (s *scramLogin) user() string {
	if s.first == nil {
		return ""
	}
	return s.first.user
}

func (s *scramLogin) isStatic() bool { return s.static }
func (s *scramLogin) token() *Token  { return s.delegated }

func (s *scramLogin) step(token []byte) ([]byte, bool, *kafka.Error) {
	if s.first == nil {
		return s.challenge(string(token))
	}
	return s.verify(string(token))
}

// challenge responds to the client-first message and saves the credential for verify. It
// does not call Admit: rejecting some names at this step would reveal which ones the
// login limiter knows.
func (s *scramLogin) challenge(token string) ([]byte, bool, *kafka.Error) {
	first, reason := parseClientFirst(token)
	if reason != "" {
		return nil, false, malformed(s.mechanism.String(), reason)
	}
	s.first = first
	if first.authzid != "" && first.authzid != first.user {
		return nil, false, authzidMismatch()
	}
	s.findCredential()
	s.serverFirst = "r=" + first.nonce + s.nonce +
		",s=" + base64.StdEncoding.EncodeToString(s.credential.Salt) +
		",i=" + strconv.Itoa(s.credential.Iterations)
	return []byte(s.serverFirst), false, nil
}

// findCredential selects the user's credential or a decoy. A delegation token gets only
// its salt here; deriveTokenKeys completes it.
func (s *scramLogin) findCredential() {
	user := s.first.user
	s.credential = s.decoy(user) // always computed, so that timing does not reveal whether the user exists
	if s.first.tokenAuth {
		// The salt must differ from the decoy's, or comparing them would reveal real users.
		s.credential.Salt = kafka.ScramSalt(s.mechanism.HMAC(s.options.SaltKey, "token "+user))
		s.credential.Iterations = kafka.ScramIterations
	} else if c, ok := s.secrets.Scram(user, s.mechanism); ok {
		s.credential, s.known = c, true
	} else if c, ok := s.options.Static.Scram[s.mechanism][user]; ok {
		s.credential, s.known, s.static = c, true, true
	}
}

// deriveTokenKeys computes the keys of a delegation token, which are not stored. An
// unknown token costs the same work.
func (s *scramLogin) deriveTokenKeys(tokens DelegationTokens) {
	id := s.first.user
	c, err := kafka.NewScramCredential(s.mechanism, tokens.Password(id), s.credential.Salt, s.credential.Iterations)
	if t, ok := tokens.Lookup(id); ok && err == nil {
		s.credential, s.known, s.delegated = c, true, &t
	}
}

// verify checks the proof and signs the exchange.
func (s *scramLogin) verify(token string) ([]byte, bool, *kafka.Error) {
	final, reason := parseClientFinal(token)
	if reason == "" {
		reason = s.mismatch(final)
	}
	if reason != "" {
		return nil, false, malformed(s.mechanism.String(), reason)
	}
	if failure := s.options.admit(s.first.user); failure != nil {
		return nil, false, failure
	}
	if s.first.tokenAuth && s.options.Delegation != nil {
		s.deriveTokenKeys(s.options.Delegation)
	}
	text := s.first.bare + "," + s.serverFirst + "," + final.withoutProof
	match := s.proves(final.proof, text)
	signature := s.mechanism.HMAC(s.credential.ServerKey, text)
	if !match || !s.known {
		return nil, false, InvalidCredentials()
	}
	return []byte("v=" + base64.StdEncoding.EncodeToString(signature)), true, nil
}

// mismatch returns why the final message does not fit this exchange, or "".
//
// librdkafka before 2.6 prefixes the combined nonce with its own nonce again. That form
// is accepted too; it still contains the whole server nonce.
func (s *scramLogin) mismatch(final *clientFinal) string {
	right := s.first.nonce + s.nonce
	switch {
	case final.channel != base64.StdEncoding.EncodeToString([]byte(s.first.header)):
		return "the channel binding does not match the GS2 header"
	case final.nonce != right && final.nonce != s.first.nonce+right:
		return "the nonce does not match"
	case len(final.proof) != s.mechanism.KeySize():
		return "the proof has the wrong length"
	}
	return ""
}

// proves reports whether H(proof XOR HMAC(StoredKey, text)) equals StoredKey.
func (s *scramLogin) proves(proof []byte, text string) bool {
	key := s.mechanism.HMAC(s.credential.StoredKey, text)
	subtle.XORBytes(key, key, proof)
	return hmac.Equal(s.mechanism.Sum(key), s.credential.StoredKey)
}

// decoy returns the credential for an unknown user. No proof matches its keys.
func (s *scramLogin) decoy(user string) kafka.ScramCredential {
	salt, iterations := s.options.profiles(s.mechanism).decoy(s.options.SaltKey, s.mechanism, user)
	none := make([]byte, s.mechanism.KeySize())
	return kafka.ScramCredential{
		Mechanism:  s.mechanism,
		Salt:       salt,
		StoredKey:  none,
		ServerKey:  none,
		Iterations: iterations,
	}
}
