package stored

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/namespace"
	"kaasd/internal/textfile"
)

// Limits on a tenant's definition, in bytes.
const (
	MaxNameLength   = 63
	MaxPrefixLength = 128
	maxListLength   = 8 << 10
	maxValueLength  = 256 // of the other values
)

// Invalid returns the InvalidConfig error for a config.
func Invalid(config, format string, args ...any) error {
	return kafka.Errorf(kafka.InvalidConfig, "%s: %s", textfile.SafeName(config), fmt.Sprintf(format, args...))
}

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

// Parse returns the tenant that configs define. Their names are those of Keys. The error is
// InvalidConfig, and names the config.
func Parse(name string, configs map[string]string) (*Tenant, error) {
	t := &Tenant{Name: name, Limits: Limits{Weight: 1}, Configs: make(map[string]string, len(configs))}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		err := CheckName(name)
		if err == nil {
			err = t.set(key, strings.TrimSpace(configs[key]))
		}
		if err != nil {
			return nil, Invalid(ConfigName(name, key), "%v", err)
		}
	}
	if len(t.Users) == 0 {
		return nil, Invalid(ConfigName(name, KeyUsers), "a tenant needs users (to delete the tenant, delete all of its keys)")
	}
	t.patterns = disjointPatterns(t, t.Users)
	for _, admin := range t.Admins {
		if !t.HasUser(admin) {
			return nil, Invalid(ConfigName(name, KeyAdmins), "%q is not a member (add it to users)", admin)
		}
	}
	if len(t.Admins) > 0 && t.Prefix == "" {
		return nil, Invalid(ConfigName(name, KeyAdmins), "a tenant with admins needs a prefix (set %s)", ConfigName(name, KeyPrefix))
	}
	if t.Configs[KeyNamespace] == "true" {
		if t.Prefix == "" {
			return nil, Invalid(ConfigName(name, KeyNamespace), "a namespace needs a prefix (set %s)", ConfigName(name, KeyPrefix))
		}
		t.Names = namespace.New(t.Prefix)
	}
	return t, nil
}

// set parses the value of one key.
func (t *Tenant) set(key, value string) error {
	if key == KeyStatus {
		return errors.New("the status is read-only")
	}
	if err := checkValue(Keys, key, value); err != nil {
		return err
	}
	var err error
	switch key {
	case KeyUsers:
		t.Users, err = parseUsers(value, true)
		value = strings.Join(t.Users, ",")
	case KeyAdmins:
		t.Admins, err = parseUsers(value, false)
		value = strings.Join(t.Admins, ",")
	case KeyPrefix:
		t.Prefix, err = value, checkPrefix(value)
	case KeyAccess:
		t.ACLOnly = value == AccessACL
		if !t.ACLOnly && value != AccessFull {
			err = fmt.Errorf("expected %s or %s", AccessFull, AccessACL)
		}
	case KeyNamespace:
		value = strings.ToLower(value)
		if value != "true" && value != "false" {
			err = errors.New("expected true or false")
		}
	default:
		err = t.Limits.set(key, value)
	}
	if value != "" { // an empty list of admins is the same as none
		t.Configs[key] = value
	}
	return err
}

func (l *Limits) set(key, value string) (err error) {
	switch key {
	case "produce":
		l.Produce, err = tenant.ParseByteRate(value)
	case "fetch":
		l.Fetch, err = tenant.ParseByteRate(value)
	case "burst":
		l.Burst, err = tenant.ParseBurst(value)
	case "request":
		l.Request, err = tenant.ParseRequest(value)
	case "weight":
		l.Weight, err = tenant.ParseWeight(value)
	case "mode":
		l.Observe, err = tenant.ParseMode(value)
	case tenant.Storage.Key():
		l.Max[tenant.Storage], err = tenant.ParseSize(value)
	default:
		for r := range tenant.NumResources {
			if r.Key() == key {
				l.Max[r], err = tenant.ParseCount(value)
			}
		}
	}
	if err != nil {
		return fmt.Errorf("invalid value %q: %w", value, err)
	}
	return nil
}

// ParseTotal returns the broker total that configs define. Their names are those of TotalKeys.
func ParseTotal(configs map[string]string) (Total, error) {
	var limits Limits
	normalized := make(map[string]string, len(configs))
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		value := strings.TrimSpace(configs[key])
		err := checkValue(TotalKeys, key, value)
		if err == nil {
			err = limits.set(key, value)
		}
		if err != nil {
			return Total{}, Invalid(TotalPrefix+key, "%v", err)
		}
		normalized[key] = value
	}
	_, hasMode := normalized["mode"]
	return Total{Produce: limits.Produce, Fetch: limits.Fetch, HasMode: hasMode, Observe: limits.Observe, Configs: normalized}, nil
}

// checkValue checks that a key exists, and that its value can be stored.
func checkValue(keys []Key, name, value string) error {
	key, known := FindKey(keys, name)
	if !known {
		var names []string
		for _, k := range keys {
			names = append(names, k.Name)
		}
		return fmt.Errorf("unknown key%s", textfile.DidYouMean(kafka.TruncateName(name), names, "known: "+strings.Join(names, ", ")))
	}
	limit := maxValueLength
	if key.IsList {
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

// SplitList returns the items of a list, without duplicates. The list may be in the brackets
// that kafka-configs.sh needs on its command line, but does not remove from a file.
func SplitList(value string) []string {
	value = strings.TrimSpace(value)
	if strings.HasPrefix(value, "[") && strings.HasSuffix(value, "]") {
		value = value[1 : len(value)-1]
	}
	var items []string
	seen := map[string]bool{"": true}
	for item := range strings.SplitSeq(value, ",") {
		item = strings.TrimSpace(item)
		if !seen[item] {
			seen[item] = true
			items = append(items, item)
		}
	}
	return items
}

// subjectPart matches the parts of a certificate's subject that follow its common name.
var subjectPart = regexp.MustCompile(`^(?i:OU|O|L|ST|C|DC|STREET|EMAILADDRESS)=`)

func parseUsers(value string, allowPrefixes bool) ([]string, error) {
	users := SplitList(value)
	for _, user := range users {
		text, isPrefix := strings.CutSuffix(user, "*")
		switch {
		case strings.Contains(text, "*"):
			return nil, fmt.Errorf(`%q: "*" is allowed only at the end`, user)
		case isPrefix && !allowPrefixes:
			return nil, fmt.Errorf("%q: name each admin in full", user)
		case strings.HasPrefix(user, "User:"):
			return nil, fmt.Errorf(`%q: write user names without "User:"`, user)
		case strings.ContainsAny(user, "[]"):
			return nil, fmt.Errorf("%q: brackets may only enclose the whole list", user)
		case strings.ContainsFunc(user, func(r rune) bool { return !unicode.IsPrint(r) }):
			return nil, fmt.Errorf("%+q includes an invisible character", user)
		case len(users) > 1 && subjectPart.MatchString(user):
			return nil, fmt.Errorf("%q looks like a part of a certificate's subject, but a comma separates users "+
				"(shorten the name with ssl.principal.mapping.rules)", user)
		}
	}
	return users, nil
}

// internalTopics are the names, or their beginnings, that Kafka and kaasd reserve.
var internalTopics = slices.Concat([]string{kafka.InternalPrefix}, kafka.InternalTopics, []string{"__cluster_metadata"})

func checkPrefix(prefix string) error {
	if strings.HasSuffix(prefix, "*") {
		return fmt.Errorf(`write the prefix %q without "*"`, prefix)
	}
	if prefix == "" || len(prefix) > MaxPrefixLength || kafka.CheckTopicName(prefix+"x") != nil {
		return fmt.Errorf(`the prefix %q must have 1 to %d letters, digits, ".", "_" and "-"`, prefix, MaxPrefixLength)
	}
	for _, internal := range internalTopics {
		if prefixesOverlap(prefix, internal) {
			return fmt.Errorf("the prefix %q could match the internal topic %s", prefix, internal)
		}
	}
	return nil
}

// prefixesOverlap reports whether one prefix begins the other. As in topic names, '.' and '_'
// count as equal.
func prefixesOverlap(a, b string) bool {
	n := min(len(a), len(b))
	return kafka.FoldTopicName(a[:n]) == kafka.FoldTopicName(b[:n])
}
