package auth

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// distinguishedName formats a DER name like Java's X500Principal.getName, the form that
// Kafka ACLs, quotas and mapping rules use: RFC 2253, most specific RDN first,
// attributes within an RDN in certificate order. pkix.Name.String differs in order,
// escaping and known attributes.
//
// Invalid UTF-8 is an error. Java substitutes U+FFFD, which gives different certificates
// the same name.
func distinguishedName(der []byte) (string, error) {
	var name []relativeNameSET
	rest, err := asn1.Unmarshal(der, &name)
	if err != nil {
		return "", fmt.Errorf("parse distinguished name: %w", err)
	}
	if len(rest) > 0 {
		return "", errors.New("parse distinguished name: trailing data")
	}
	var parts []string
	for _, relative := range slices.Backward(name) {
		part, err := relative.text()
		if err != nil {
			return "", err
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ","), nil
}

// relativeNameSET is a relative distinguished name (RDN). The suffix makes encoding/asn1
// decode it as a SET.
type relativeNameSET []nameAttribute

func (r relativeNameSET) text() (string, error) {
	var all []string
	for _, a := range r {
		s, err := a.text()
		if err != nil {
			return "", err
		}
		all = append(all, s)
	}
	return strings.Join(all, "+"), nil
}

// nameAttribute keeps its OID raw, because the components may be too large for
// encoding/asn1.
type nameAttribute struct {
	Type  asn1.RawValue
	Value asn1.RawValue
}

// keywords are the attribute names of RFC 2253, section 2.3. Values of other attributes
// are written in hex.
var keywords = map[string]string{
	"2.5.4.3":                    "CN",
	"2.5.4.6":                    "C",
	"2.5.4.7":                    "L",
	"2.5.4.8":                    "ST",
	"2.5.4.9":                    "STREET",
	"2.5.4.10":                   "O",
	"2.5.4.11":                   "OU",
	"0.9.2342.19200300.100.1.1":  "UID",
	"0.9.2342.19200300.100.1.25": "DC",
}

func (a nameAttribute) text() (string, error) {
	var oid x509.OID
	if err := oid.UnmarshalBinary(a.Type.Bytes); err != nil || a.Type.Tag != asn1.TagOID {
		return "", errors.New("parse distinguished name: the type of an attribute is not an object identifier")
	}
	word, known := keywords[oid.String()]
	switch {
	case !known:
		return oid.String() + "=#" + hex.EncodeToString(a.Value.FullBytes), nil
	case !isText(a.Value):
		return word + "=#" + hex.EncodeToString(a.Value.FullBytes), nil
	case !utf8.Valid(a.Value.Bytes):
		return "", fmt.Errorf("the %s of the certificate's subject is not UTF-8", word)
	}
	return word + "=" + escape(string(a.Value.Bytes)), nil
}

// isText reports whether Java treats v as a string. Java decodes all of these types as
// UTF-8.
func isText(v asn1.RawValue) bool {
	if v.Class != asn1.ClassUniversal || v.IsCompound {
		return false
	}
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString:
		return true
	}
	return false
}

// escape escapes a value (RFC 2253, section 2.4) as Java does: separators, every # and
// =, and leading and trailing blanks.
func escape(value string) string {
	const blanks = " \r"
	from := len(value) - len(strings.TrimLeft(value, blanks))
	to := len(strings.TrimRight(value, blanks))
	var b strings.Builder
	for i, r := range value {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case i < from, i >= to, strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
