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
type ScramProfiles struct {
	profiles   []profile
	cumulative []uint64 // number of credentials with profiles[0] through profiles[i]
}

// profile is what the server-first message reveals about a credential. A name keeps its
// decoy profile, even across restarts, while the distribution is unchanged.
type profile struct {
	iterations int
	salt       int // length in bytes, or kafkaSalt
}

// defaultProfile is the profile of credentials that kaasd creates.
var defaultProfile = profile{kafka.ScramIterations, kafkaSalt}

const (
	kafkaSalt    = -1 // the form of kafka.ScramSalt
	minKafkaSalt = 18 // digits; one in 10^12 has fewer
	maxSalt      = 1024
)

// NewScramProfiles counts the profiles of the credentials of one mechanism.
func NewScramProfiles(all iter.Seq[kafka.ScramCredential]) *ScramProfiles {
	counts := map[profile]uint64{}
	for c := range all {
		counts[profile{c.Iterations, saltFormat(c.Salt)}]++
	}
	l := &ScramProfiles{profiles: slices.SortedFunc(maps.Keys(counts), func(a, b profile) int {
		return cmp.Or(cmp.Compare(a.iterations, b.iterations), cmp.Compare(a.salt, b.salt))
	})}
	n := uint64(0)
	for _, k := range l.profiles {
		n += counts[k]
		l.cumulative = append(l.cumulative, n)
	}
	return l
}

func saltFormat(salt []byte) int {
	text := string(salt)
	if len(text) >= minKafkaSalt && len(text) <= 26 && text[0] != '0' && strings.Trim(text, "0123456789abcdefghijklmnopqrstuvwxyz") == "" {
		if n, ok := new(big.Int).SetString(text, kafka.ScramSaltBase); ok && n.BitLen() <= kafka.ScramSaltBits {
			return kafkaSalt
		}
	}
	return min(len(salt), maxSalt)
}

// pick maps a uniformly random value to a profile, weighted by frequency.
func (l *ScramProfiles) pick(random uint64) profile {
	if l == nil || len(l.profiles) == 0 {
		return defaultProfile
	}
	nth, _ := bits.Mul64(random, l.cumulative[len(l.cumulative)-1])
	i, found := slices.BinarySearch(l.cumulative, nth)
	if found { // nth is zero-based, so it belongs to the next profile
		i++
	}
	return l.profiles[i]
}

// decoy derives the salt and iteration count for an unknown name from the key, the
// mechanism, the name and its profile. When the profile changes, so does the salt, as it
// would after a password change.
func (l *ScramProfiles) decoy(key []byte, m kafka.ScramMechanism, name string) (salt []byte, iterations int) {
	seed := kafka.ScramSHA512.HMAC(key, m.String()+" "+name)
	k := l.pick(binary.BigEndian.Uint64(seed))
	size := k.salt
	if k.salt == kafkaSalt {
		size = kafka.ScramSaltSeedSize
	}
	salt, err := hkdf.Expand(sha512.New, seed, fmt.Sprintf("salt %d %d", k.iterations, k.salt), size)
	if err != nil {
		panic(err) // unreachable: size is below HKDF's limit of 255 hashes
	}
	if k.salt == kafkaSalt {
		salt = kafka.ScramSalt(salt)
	}
	return salt, k.iterations
}
