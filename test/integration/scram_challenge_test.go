package integration

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// kafkaSalt matches the salts that Kafka and kaasd generate.
var kafkaSalt = regexp.MustCompile(`^[0-9a-z]{18,26}$`)

// scramChallenge starts a SCRAM exchange and returns the server's salt and iteration
// count.
func (p *rawClient) scramChallenge(name string, m kafka.ScramMechanism) (salt []byte, iterations string) {
	p.t.Helper()
	call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: m.String()})
	resp := call[message.SaslAuthenticateResponse](p, 2, &message.SaslAuthenticateRequest{AuthBytes: []byte("n,,n=" + name + ",r=abc")})
	parts := strings.Split(string(resp.AuthBytes), ",")
	if len(parts) != 3 {
		p.t.Fatalf("%s: %s", name, resp.ErrorCode)
	}
	salt, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(parts[1], "s="))
	if err != nil {
		p.t.Fatal(err)
	}
	return salt, strings.TrimPrefix(parts[2], "i=")
}

// A SCRAM challenge must not reveal whether a user exists. An unknown user gets the salt
// length and iterations of the active credentials, and a salt that is stable across
// restarts.
func TestScramChallengeHidesUnknownUsers(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b, path := startWithCredentials(t, credentials(t), dataDir)
	parameters := func(name string, m kafka.ScramMechanism) string {
		salt, iterations := dial(t, b.SASL).scramChallenge(name, m)
		if kafkaSalt.Match(salt) {
			return "base-36 " + iterations
		}
		return fmt.Sprintf("%d %s", len(salt), iterations)
	}
	expect := func(when string, sha256, sha512 string) {
		t.Helper()
		if got := parameters("nobody", kafka.ScramSHA256); got != sha256 {
			t.Errorf("%s: SCRAM-SHA-256 salt length and iterations = %s, want %s", when, got, sha256)
		}
		if got := parameters("nobody", kafka.ScramSHA512); got != sha512 {
			t.Errorf("%s: SCRAM-SHA-512 salt length and iterations = %s, want %s", when, got, sha512)
		}
	}
	const defaults = "base-36 8192"
	expect("without users", defaults, defaults)
	reloadCredentials(t, b, path, strings.Replace(credentials(t, carol), `"iterations":8192`, `"iterations":7000`, 1))
	inFile := parameters("carol", carol.mechanism)
	expect("with the file", defaults, inFile)
	reloadCredentials(t, b, path, credentials(t))
	byAPI := account{"carol", "c", carol.mechanism}
	dial(t, b.Plain).upsertScram(byAPI)
	inMetadata := parameters("carol", carol.mechanism)
	if inMetadata == inFile || inFile == defaults {
		t.Fatal("the test needs credentials with different parameters")
	}
	expect("with an API credential", defaults, inMetadata)
	before, _ := dial(t, b.SASL).scramChallenge("nobody", carol.mechanism)
	other, _ := dial(t, b.SASL).scramChallenge("somebody", carol.mechanism)
	b.Stop()
	b = brokertest.Start(t, dataDir)
	if after, _ := dial(t, b.SASL).scramChallenge("nobody", carol.mechanism); string(after) != string(before) || string(after) == string(other) {
		t.Errorf("salt before restart %x, after %x, of another name %x; want a stable salt per name", before, after, other)
	}
	expect("after a restart", defaults, inMetadata)
	dial(t, b.Plain).deleteScram(byAPI)
	expect("after deletion", defaults, defaults)
}
