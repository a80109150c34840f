package kafka

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"strings"
	"testing"
)

// The keys of RFC 7677 section 3: user "user", password "pencil". The RFC
// prints the messages only; the stored and server key follow from them.
func TestScramCredentialOfRFC7677(t *testing.T) {
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	if err != nil {
		t.Fatal(err)
	}
	c, err := NewScramCredential(ScramSHA256, "pencil", salt, 4096)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := base64.StdEncoding.EncodeToString(c.StoredKey), "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY="; got != want {
		t.Errorf("stored key %s, want %s", got, want)
	}
	if got, want := base64.StdEncoding.EncodeToString(c.ServerKey), "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="; got != want {
		t.Errorf("server key %s, want %s", got, want)
	}
}

func TestSaltIsTextWith130RandomBits(t *testing.T) {
	const samples = 1000
	var ones [130]int
	for range samples {
		salt := string(NewScramSalt())
		n, ok := new(big.Int).SetString(salt, 36)
		if !ok || n.BitLen() > len(ones) || n.Text(36) != salt {
			t.Fatalf("got the salt %q, want a number of up to %d bits in base 36", salt, len(ones))
		}
		for i := range ones {
			ones[i] += int(n.Bit(i))
		}
	}
	for i, n := range ones {
		if n < 350 || n > 650 { // nine standard deviations
			t.Errorf("bit %d is set in %d of %d salts, want about half", i, n, samples)
		}
	}
}

func TestScramCredentialPrintsNoKeys(t *testing.T) {
	c := ScramCredential{Mechanism: ScramSHA512, Salt: []byte("seasalt"), StoredKey: []byte("stored!"), ServerKey: []byte("server!"), Iterations: 4096}
	for _, verb := range []string{"%v", "%+v", "%s"} {
		got := fmt.Sprintf(verb, struct{ C *ScramCredential }{&c}) + fmt.Sprintf(verb, c)
		if strings.Contains(got, "stored!") || strings.Contains(got, "115 116 111") {
			t.Errorf("%s prints keys: %s", verb, got)
		}
	}
	if got, want := c.String(), "SCRAM-SHA-512, 4096 iterations"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
