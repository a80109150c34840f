package auth

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha512"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"math/big"
	"math/bits"
	"slices"
	"strings"

	"kaasd/internal/kafka"
)

// ScramProfiles is the distribution of iteration counts and salt formats among the
// credentials of one mechanism. Decoy credentials for unknown users follow the same
// distribution. If they always used the most common profile, any other profile would
// reveal a real user. ScramProfiles is immutable; nil means no credentials.
type Looks struct {
	looks []look
	upTo  []uint64 // number of credentials with profiles[0] through profiles[i]
}

// profile is what the server-first message reveals about a credential. A name keeps its
// decoy profile, even across restarts, while the distribution is unchanged.
type look struct {
	iterations int
	salt       int // length in bytes, or kafkaSalt
}

// defaultProfile is the profile of credentials that kaasd creates.
var plainLook = look{kafka.ScramIterations, kafka.ScramSaltSize}

// Kafka's ScramFormatter does not use random bytes as salt. It writes a random 130-bit
// number in base 36, which usually has 25 or 26 digits.
const (
	kafkaSalt      = -1
	kafkaSaltBits  = 130
	kafkaSaltBase  = 36
	leastKafkaSalt = 18 // digits; one in 10^12 has fewer
	longestSalt    = 1024
)

// NewScramProfiles counts the profiles of the credentials of one mechanism.
func NewLooks(all iter.Seq[kafka.ScramCredential]) *Looks {
	counts := map[look]uint64{}
	for c := range all {
		counts[look{c.Iterations, saltLook(c.Salt)}]++
	}
	l := &Looks{looks: slices.SortedFunc(maps.Keys(counts), func(a, b look) int {
		return cmp.Or(cmp.Compare(a.iterations, b.iterations), cmp.Compare(a.salt, b.salt))
	})}
	n := uint64(0)
	for _, k := range l.looks {
		n += counts[k]
		l.upTo = append(l.upTo, n)
	}
	return l
}

func saltLook(salt []byte) int {
	text := string(salt)
	if len(text) >= leastKafkaSalt && len(text) <= 26 && text[0] != '0' && strings.Trim(text, "0123456789abcdefghijklmnopqrstuvwxyz") == "" {
		if n, ok := new(big.Int).SetString(text, kafkaSaltBase); ok && n.BitLen() <= kafkaSaltBits {
			return kafkaSalt
		}
	}
	return min(len(salt), longestSalt)
}

// pick maps a uniformly random value to a profile, weighted by frequency.
func (l *Looks) pick(chance uint64) look {
	if l == nil || len(l.looks) == 0 {
		return plainLook
	}
	nth, _ := bits.Mul64(chance, l.upTo[len(l.upTo)-1])
	i, found := slices.BinarySearch(l.upTo, nth)
	if found { // nth is zero-based, so it belongs to the next profile
		i++
	}
	return l.looks[i]
}

// decoy derives the salt and iteration count for an unknown name from the key, the
// mechanism, the name and its profile. When the profile changes, so does the salt, as it
// would after a password change.
func (l *Looks) madeUp(key []byte, m kafka.ScramMechanism, name string) (salt []byte, iterations int) {
	seed := kafka.ScramSHA512.HMAC(key, m.String()+" "+name)
	k := l.pick(binary.BigEndian.Uint64(seed))
	size := k.salt
	if k.salt == kafkaSalt {
		size = (kafkaSaltBits + 7) / 8
	}
	salt, err := hkdf.Expand(sha512.New, seed, fmt.Sprintf("salt %d %d", k.iterations, k.salt), size)
	if err != nil {
		panic(err) // unreachable: size is below HKDF's limit of 255 hashes
	}
	if k.salt == kafkaSalt {
		n := new(big.Int).SetBytes(salt)
		salt = []byte(n.Rsh(n, uint(8*size-kafkaSaltBits)).Text(kafkaSaltBase))
	}
	return salt, k.iterations
}
