package auth

import (
	"encoding/base64"
	"strings"
)

// clientFirst is a parsed client-first message.
type clientFirst struct {
	header  string // the GS2 header: "n,," or "n,a=...,"
	bare    string // the rest, which is part of AuthMessage
	authzid string
	user    string
	nonce   string

	tokenAuth bool // user is the ID of a delegation token (KIP-48)
}

// clientFinal is a parsed client-final message.
type clientFinal struct {
	withoutProof string // part of AuthMessage
	channel      string
	nonce        string
	proof        []byte
}

// maxFirst limits the client-first message, in bytes, because several copies are
// retained for an unauthenticated client. It fits the longest principal name and any
// realistic nonce.
const maxFirst = 8 << 10

// parseClientFirst parses n,[a=authzid],n=user,r=nonce[,ext...]. On failure it returns a
// reason that is safe to send to the client.
func parseClientFirst(token string) (*clientFirst, string) {
	if len(token) > maxFirst {
		return nil, "it is longer than 8 KiB"
	}
	flag, rest, _ := strings.Cut(token, ",")
	id, bare, found := strings.Cut(rest, ",")
	if flag != "n" || !found {
		return nil, "it must begin with n, since channel binding is not supported"
	}
	m := &clientFirst{header: token[:len(token)-len(bare)], bare: bare}
	var ok bool
	if id != "" {
		name, is := strings.CutPrefix(id, "a=")
		if m.authzid, ok = unescape(name); !is || !ok {
			return nil, "the authorization id is malformed"
		}
	}
	attributes, reason := split(bare)
	if reason != "" {
		return nil, reason
	}
	if len(attributes) < 2 || attributes[0].key != "n" || attributes[1].key != "r" {
		return nil, "the user name and the nonce are expected"
	}
	if m.user, ok = unescape(attributes[0].value); !ok {
		return nil, "the user name is empty or wrongly escaped"
	}
	if m.nonce = attributes[1].value; !isNonce(m.nonce) {
		return nil, "the nonce is empty or not printable"
	}
	for _, a := range attributes[2:] {
		if a.key == "tokenauth" {
			m.tokenAuth = strings.EqualFold(a.value, "true")
		}
	}
	return m, ""
}

// parseClientFinal reads c=channel,r=nonce[,ext...],p=proof.
func parseClientFinal(token string) (*clientFinal, string) {
	attributes, reason := split(token)
	if reason != "" {
		return nil, reason
	}
	last := len(attributes) - 1
	switch {
	case last < 1 || attributes[0].key != "c" || attributes[1].key != "r":
		return nil, "the channel binding and the nonce are expected"
	case attributes[last].key != "p":
		return nil, "the proof is missing"
	}
	proof, err := base64.StdEncoding.Strict().DecodeString(attributes[last].value)
	if err != nil || strings.ContainsAny(attributes[last].value, "\r\n") {
		return nil, "the proof is not base64"
	}
	return &clientFinal{
		withoutProof: token[:strings.LastIndexByte(token, ',')],
		channel:      attributes[0].value,
		nonce:        attributes[1].value,
		proof:        proof,
	}, ""
}

// attribute is one key=value of a message.
type attribute struct{ key, value string }

// maxAttributes limits the attributes per message. Real clients send at most four.
const maxAttributes = 16

// split parses comma-separated attributes. It rejects duplicate keys and the mandatory
// extension m=. Other extensions are allowed (RFC 5802, section 5.1).
func split(message string) ([]attribute, string) {
	var attributes []attribute
	for part := range strings.SplitSeq(message, ",") {
		key, value, found := strings.Cut(part, "=")
		switch {
		case !found || !isAttributeKey(key) || strings.ContainsRune(value, 0):
			return nil, "an attribute is not of the form key=value"
		case key == "m":
			return nil, "mandatory extensions are not supported"
		case len(attributes) == maxAttributes:
			return nil, "it has too many attributes"
		}
		for _, a := range attributes {
			if a.key == key {
				return nil, "duplicate attribute"
			}
		}
		attributes = append(attributes, attribute{key, value})
	}
	return attributes, ""
}

// unescape decodes =2C and =3D in a name. It fails on any other = and on an empty name.
func unescape(name string) (string, bool) {
	var b strings.Builder
	for {
		plain, rest, found := strings.Cut(name, "=")
		b.WriteString(plain)
		switch {
		case !found:
			return b.String(), b.Len() > 0
		case strings.HasPrefix(rest, "2C"):
			b.WriteByte(',')
		case strings.HasPrefix(rest, "3D"):
			b.WriteByte('=')
		default:
			return "", false
		}
		name = rest[2:]
	}
}

// isAttributeKey reports whether s consists of ASCII letters. RFC 5802 has one-letter
// keys; Kafka adds longer ones (tokenauth, KIP-48).
func isAttributeKey(s string) bool {
	for i := range len(s) {
		if c := s[i] | 0x20; c < 'a' || c > 'z' {
			return false
		}
	}
	return s != ""
}

// isNonce reports whether s is non-empty printable ASCII without spaces or commas.
func isNonce(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' || s[i] == ',' {
			return false
		}
	}
	return s != ""
}
