package stored

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"kaasd/internal/kafka"
)

// The checks in this file apply only to new and changed values, so they can become stricter.

// Limits on a tenant's definition, in bytes.
const (
	MaxNameLength   = 63
	MaxPrefixLength = 128
	maxListLength   = 8 << 10
	maxValueLength  = 256 // of the other values
)

// CheckName returns an error unless name can be the name of a tenant.
func CheckName(name string) error {
	isAllowed := func(r rune) bool { return 'a' <= r && r <= 'z' || '0' <= r && r <= '9' || r == '-' }
	hasOthers := strings.ContainsFunc(name, func(r rune) bool { return !isAllowed(r) })
	if name == "" || len(name) > MaxNameLength || hasOthers || name[0] == '-' {
		return fmt.Errorf("the tenant name %q must have 1 to %d lower-case letters, digits and hyphens, and must not begin with a hyphen",
			kafka.TruncateName(name), MaxNameLength)
	}
	return nil
}

// checkText checks that a value can be stored.
func (k Key) checkText(value string) error {
	limit := maxValueLength
	if k.IsList {
		limit = maxListLength
	}
	if len(value) > limit {
		return fmt.Errorf("the value has %d bytes; the maximum is %d", len(value), limit)
	}
	if !utf8.ValidString(value) {
		return errors.New("the value is not valid UTF-8")
	}
	return nil
}

// checkChange calls k.check for what the key's value in t adds to its old value.
func (k Key) checkChange(t *Tenant, old string) error {
	value := t.Configs[k.Name]
	if value == "" || value == old {
		return nil
	}
	items := splitStored(value)
	if k.ByAdmin && len(items) > maxTeamItems {
		return fmt.Errorf("the list has %d items; the maximum is %d", len(items), maxTeamItems)
	}
	if k.check == nil {
		return nil
	}
	if !k.IsList {
		return k.check(t, value)
	}
	for _, item := range addedItems(splitStored(old), items) {
		if err := k.check(t, item); err != nil {
			return err
		}
	}
	return nil
}

func addedItems(old, next []string) []string {
	return slices.DeleteFunc(slices.Clone(next), func(item string) bool { return slices.Contains(old, item) })
}

// subjectPart matches the parts of a certificate's subject that follow its common name.
var subjectPart = regexp.MustCompile(`^(?i:OU|O|L|ST|C|DC|STREET|EMAILADDRESS)=`)

// checkUser checks one item of a list of users.
func checkUser(user string, list []string) error {
	switch {
	case strings.Contains(strings.TrimSuffix(user, "*"), "*"):
		return fmt.Errorf(`%q: "*" is allowed only at the end`, user)
	case strings.HasPrefix(user, "User:"):
		return fmt.Errorf(`%q: write user names without "User:"`, user)
	case strings.ContainsAny(user, "[]"):
		return fmt.Errorf("%q: brackets may only enclose the whole list", user)
	case strings.ContainsFunc(user, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%+q includes an invisible character", user)
	case len(list) > 1 && subjectPart.MatchString(user):
		return fmt.Errorf("%q looks like a part of a certificate's subject, but a comma separates users "+
			"(shorten the name with ssl.principal.mapping.rules)", user)
	}
	return nil
}

func checkMember(t *Tenant, user string) error { return checkUser(user, t.Users) }

func checkAdmin(t *Tenant, user string) error {
	if strings.HasSuffix(user, "*") {
		return fmt.Errorf("%q: name each admin in full", user)
	}
	return checkUser(user, t.Admins)
}

func checkPrefix(_ *Tenant, prefix string) error {
	if strings.HasSuffix(prefix, "*") {
		return fmt.Errorf(`write the prefix %q without "*"`, prefix)
	}
	if len(prefix) > MaxPrefixLength || kafka.CheckTopicName(prefix+"x") != nil {
		return fmt.Errorf(`the prefix %q must have 1 to %d letters, digits, ".", "_" and "-"`, prefix, MaxPrefixLength)
	}
	return nil
}
