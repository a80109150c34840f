package integration

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// prepareTokens creates the delegation token that a request refers to, and makes its
// owner send the request.
func (s *replayFixture) prepareTokens() {
	create := func() *issuedToken {
		s.r.User = "admin"
		return s.connect(nil).createToken("")
	}
	replace := func(hmac *[]byte) {
		if token := create(); len(*hmac) == len(token.Hmac) {
			*hmac, s.modified = token.Hmac, true
		}
	}
	switch req := s.req.(type) {
	case *message.CreateDelegationTokenRequest:
		s.r.User = "admin"
	case *message.RenewDelegationTokenRequest:
		replace(&req.Hmac)
	case *message.ExpireDelegationTokenRequest:
		replace(&req.Hmac)
	case *message.DescribeDelegationTokenRequest:
		if s.recorded.(*message.DescribeDelegationTokenResponse).ErrorCode == kafka.NoError {
			create()
		}
	}
}
