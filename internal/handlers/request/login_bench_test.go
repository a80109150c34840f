package request_test

import (
	"crypto/pbkdf2"
	"encoding/base64"
	"strings"
	"testing"

	"kaasd/internal/auth"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// BenchmarkScramLogin measures the handshake and both SCRAM steps. It includes the
// client's proof but not the password hashing.
func BenchmarkScramLogin(b *testing.B) {
	for _, m := range kafka.ScramMechanisms {
		b.Run(m.String(), func(b *testing.B) {
			r := NewFixture(b)
			c, err := kafka.NewScramCredential(m, "secret", Salt, 8192)
			if err != nil {
				b.Fatal(err)
			}
			r.Secrets = oneScram{"alice", c}
			client := newScramClient(b, m, "secret", Salt, 8192)
			b.ReportAllocs()
			for b.Loop() {
				p := r.Connect(SASLListener)
				Handshake(p, 1, m.String())
				first := Authenticate(p, 2, "n,,n=alice,r=abc")
				if got := Authenticate(p, 2, client.final(string(first.AuthBytes))); got.ErrorCode != kafka.NoError {
					b.Fatal(*got.ErrorMessage)
				}
			}
		})
	}
}

// oneScram is a credential source with a single user.
type oneScram struct {
	user       string
	credential kafka.ScramCredential
}

var _ auth.Secrets = oneScram{}

func (o oneScram) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	return o.credential, user == o.user && m == o.credential.Mechanism
}

func (o oneScram) Plain(string) (func(string) bool, bool) { return nil, false }

// scramClient caches the keys that a client derives from its password.
type scramClient struct {
	mechanism         kafka.ScramMechanism
	clientKey, stored []byte
}

func newScramClient(t testing.TB, m kafka.ScramMechanism, password string, salt []byte, iterations int) scramClient {
	t.Helper()
	salted, err := pbkdf2.Key(m.Hash, password, salt, iterations, m.KeySize())
	if err != nil {
		t.Fatal(err)
	}
	key := m.HMAC(salted, "Client Key")
	return scramClient{m, key, m.Sum(key)}
}

// final returns the client-final message of an exchange that started with
// "n,,n=alice,r=abc".
func (c scramClient) final(serverFirst string) string {
	nonce, _, _ := strings.Cut(serverFirst, ",")
	without := "c=biws," + nonce
	proof := c.mechanism.HMAC(c.stored, "n=alice,r=abc,"+serverFirst+","+without)
	for i := range proof {
		proof[i] ^= c.clientKey[i]
	}
	return without + ",p=" + base64.StdEncoding.EncodeToString(proof)
}
