package stored

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/namespace"
)

// KeyError is the cause of an error from Invalid.
type KeyError struct {
	Tenant string // empty unless the config is a tenant's
	Key    string // the whole name of the config if Tenant is empty
	Reason string
}

// Error names the bare key, as flags and files do.
func (e *KeyError) Error() string { return textfile.SafeName(e.Key) + ": " + e.Reason }

// configError names the whole config, as Kafka's tools do.
type configError struct {
	config string
	cause  *KeyError
}

func (e configError) Error() string { return textfile.SafeName(e.config) + ": " + e.cause.Reason }
func (e configError) Unwrap() error { return e.cause }

// Invalid returns the InvalidConfig error for a config. It wraps a *KeyError.
func Invalid(config, format string, args ...any) error {
	cause := &KeyError{Key: config, Reason: fmt.Sprintf(format, args...)}
	if name, key, isTenant := SplitConfigName(config); isTenant {
		cause.Tenant, cause.Key = name, key
	}
	return kafka.Errorf(kafka.InvalidConfig, "%w", configError{config, cause})
}

// Load returns the tenant that stored configs define. It rejects only unknown keys, unreadable
// values, and what would break the package's guarantees.
func Load(name string, configs map[string]string) (*Tenant, error) {
	return ParseChange(name, configs, configs)
}

// Parse returns a new tenant, and checks all of its values.
func Parse(name string, configs map[string]string) (*Tenant, error) {
	return ParseChange(name, nil, configs)
}

// ParseChange returns the tenant that configs define. Their names are those of Keys. It checks
// ranges, lengths and likely mistakes only where configs differ from the stored configs old.
// The error comes from Invalid.
func ParseChange(name string, old, configs map[string]string) (*Tenant, error) {
	if err := CheckName(name); err != nil && len(old) == 0 {
		return nil, Invalid(ConfigName(name, KeyUsers), "%v", err)
	}
	t := &Tenant{Name: name, Limits: tenant.DefaultLimits()}
	if _, isSet := configs[KeyStatus]; isSet {
		return nil, Invalid(ConfigName(name, KeyStatus), "the status is read-only")
	}
	if err := t.readKeys(Keys, ConfigName(name, ""), old, configs); err != nil {
		return nil, err
	}
	if len(t.Users) == 0 {
		return nil, t.invalid(KeyUsers, "a tenant needs users (to delete the tenant, delete all of its keys)")
	}
	for _, key := range Keys {
		if err := key.checkChange(t, old[key.Name]); err != nil {
			return nil, t.invalid(key.Name, "%v", err)
		}
	}
	for _, admin := range t.Admins {
		if !t.HasUser(admin) {
			return nil, t.invalid(KeyAdmins, "%q is not a member (add it to users)", admin)
		}
	}
	if len(t.Admins) > 0 && t.Prefix == "" {
		return nil, t.invalid(KeyAdmins, "a tenant with admins needs a prefix (set prefix)")
	}
	return t, nil
}

func (t *Tenant) invalid(key, format string, args ...any) error {
	return Invalid(ConfigName(t.Name, key), format, args...)
}

// LoadTotal is Load for the broker total, whose keys are TotalKeys.
func LoadTotal(configs map[string]string) (Total, error) { return parseTotal(configs, configs) }

func parseTotal(old, configs map[string]string) (Total, error) {
	var t Tenant
	if err := t.readKeys(TotalKeys, TotalPrefix, old, configs); err != nil {
		return Total{}, err
	}
	_, hasMode := t.Configs["mode"]
	return Total{Produce: t.Produce, Fetch: t.Fetch, HasMode: hasMode, Observe: t.Observe, Configs: t.Configs}, nil
}

// readKeys reads configs in the order of keys, so that a key can depend on an earlier one.
func (t *Tenant) readKeys(keys []Key, configPrefix string, old, configs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if err := checkKnown(keys, name); err != nil {
			return Invalid(configPrefix+name, "%v", err)
		}
	}
	t.Configs = make(map[string]string, len(configs))
	for _, key := range keys {
		value, isSet := configs[key.Name]
		if !isSet {
			continue
		}
		if err := t.readKey(key, value, value != old[key.Name]); err != nil {
			return Invalid(configPrefix+key.Name, "%v", err)
		}
	}
	return nil
}

func (t *Tenant) readKey(key Key, value string, isNew bool) error {
	value = strings.TrimSpace(value)
	if err := key.checkText(value); err != nil && isNew {
		return err
	}
	switch {
	case key.IsList:
		value = strings.Join(SplitList(value), ",")
		if value == "" { // the same as no list
			if key.KeptIfOmitted {
				t.emptied = append(t.emptied, key.Name)
			}
			return nil
		}
	case key.IsBool:
		value = strings.ToLower(value)
		if value != "true" && value != "false" {
			return errors.New("expected true or false")
		}
		if value == "false" && key.KeptIfOmitted { // the same as no key
			t.emptied = append(t.emptied, key.Name)
			return nil
		}
	}
	if key.ByAdmin && t.Prefix == "" {
		return errors.New("this needs a tenant with a prefix (set prefix)")
	}
	t.Configs[key.Name] = value
	err := key.read(t, value)
	if !isNew && errors.As(err, new(tenant.RangeError)) {
		return nil
	}
	return err
}

func checkKnown(keys []Key, name string) error {
	if _, known := FindKey(keys, name); known {
		return nil
	}
	var names []string
	for _, k := range keys {
		names = append(names, k.Name)
	}
	hint := textfile.DidYouMean(kafka.TruncateName(name), names, "known: "+strings.Join(names, ", "))
	return fmt.Errorf("unknown key%s", hint)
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

// splitStored returns the items of a normalized list.
func splitStored(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
}

func readUsers(t *Tenant, value string) error {
	t.Users = splitStored(value)
	t.patterns = disjointPatterns(t, t.Users)
	return nil
}

func readAdmins(t *Tenant, value string) error {
	t.Admins = splitStored(value)
	return nil
}

func readAccess(t *Tenant, value string) error {
	t.ACLOnly = value == AccessACL
	if !t.ACLOnly && value != AccessFull {
		return fmt.Errorf("expected %s or %s", AccessFull, AccessACL)
	}
	return nil
}

func readNamespace(t *Tenant, value string) error {
	if value != "true" {
		return nil
	}
	if t.Prefix == "" {
		return errors.New("a namespace needs a prefix (set prefix)")
	}
	t.Names = namespace.New(t.Prefix)
	return nil
}

// internalTopics are the names, or their beginnings, that Kafka and kaasd reserve.
var internalTopics = slices.Concat([]string{kafka.InternalPrefix}, kafka.InternalTopics, []string{"__cluster_metadata"})

func readPrefix(t *Tenant, prefix string) error {
	if prefix == "" {
		return errors.New("the prefix must not be empty (delete the key instead)")
	}
	t.Prefix = prefix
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
