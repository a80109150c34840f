package stored

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/kafka"
)

// Config is a stored key under its name as a broker config.
type Config struct {
	Name, Value string
	Key         Key
	Tenant      *Tenant // nil for a key of the broker total
}

// IsConfig reports whether the name of a broker config belongs to this package.
func IsConfig(name string) bool { return strings.HasPrefix(name, ConfigPrefix) }

// KeyOf returns the definition of a config, whether or not it is set.
func KeyOf(name string) (Key, bool) {
	if key, isTotal := strings.CutPrefix(name, TotalPrefix); isTotal {
		return FindKey(TotalKeys, key)
	}
	_, key, _ := SplitConfigName(name)
	return FindKey(Keys, key)
}

// Config returns a config that is set.
func (s *Set) Config(name string) (Config, bool) {
	c := Config{Name: name}
	c.Key, _ = KeyOf(name)
	values := s.Total().Configs
	if tenant, _, isTenant := SplitConfigName(name); isTenant {
		if c.Tenant = s.Get(tenant); c.Tenant == nil {
			return Config{}, false
		}
		values = c.Tenant.Configs
	}
	var set bool
	c.Value, set = values[c.Key.Name]
	return c, set
}

// Configs returns the configs of the broker total, and then those of each tenant.
func (s *Set) Configs() iter.Seq[Config] {
	return func(yield func(Config) bool) {
		for _, key := range TotalKeys {
			value, set := s.Total().Configs[key.Name]
			if set && !yield(Config{Name: TotalPrefix + key.Name, Value: value, Key: key}) {
				return
			}
		}
		for _, t := range s.All() {
			for c := range t.AllConfigs() {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// AllConfigs returns the tenant's configs in the order of Keys.
func (t *Tenant) AllConfigs() iter.Seq[Config] {
	return func(yield func(Config) bool) {
		for _, key := range Keys {
			value, set := t.Configs[key.Name]
			if set && !yield(Config{Name: ConfigName(t.Name, key.Name), Value: value, Key: key, Tenant: t}) {
				return
			}
		}
	}
}

// Change is a change of one tenant. Old is nil if it is created, and Next if it is deleted.
type Change struct {
	Name      string
	Old, Next *Tenant
}

// Edit is the outcome of setting and deleting configs.
type Edit struct {
	Old, Next *Set
	Changes   []Change // sorted by name
}

// ChangesTotal reports whether the edit changes the broker total.
func (e Edit) ChangesTotal() bool { return !maps.Equal(e.Old.Total().Configs, e.Next.Total().Configs) }

// IsEmpty reports whether the edit changes nothing.
func (e Edit) IsEmpty() bool { return len(e.Changes) == 0 && !e.ChangesTotal() }

// Edit sets the configs in values, and deletes those whose value is nil. It checks the result
// as a whole, so one edit can move a user between tenants. The error is InvalidConfig.
func (s *Set) Edit(values map[string]*string) (Edit, error) {
	total, tenants, err := s.editedKeys(values)
	if err != nil {
		return Edit{}, err
	}
	e := Edit{Old: s}
	if e.Changes, err = s.changes(tenants); err != nil {
		return Edit{}, err
	}
	nextTotal, err := parseTotal(s.Total().Configs, total)
	if err != nil {
		return Edit{}, err
	}
	e.Next = s.WithTotal(nextTotal)
	for _, c := range e.Changes {
		e.Next = e.Next.With(c.Name, c.Next)
	}
	for _, c := range e.Changes {
		if c.Next == nil || ChangedAccess(c.Old, c.Next) == "" {
			continue
		}
		if err := e.Next.Check(c.Next); err != nil {
			return Edit{}, err
		}
		if err := s.checkTeamKeys(c); err != nil {
			return Edit{}, err
		}
		if err := s.checkSuperUsers(c); err != nil {
			return Edit{}, err
		}
	}
	return e, nil
}

// editedKeys returns all keys of the broker total, and of each tenant that values names.
func (s *Set) editedKeys(values map[string]*string) (total map[string]string, tenants map[string]map[string]string, err error) {
	total = map[string]string{}
	maps.Copy(total, s.Total().Configs)
	tenants = map[string]map[string]string{}
	for _, config := range slices.Sorted(maps.Keys(values)) {
		keys, known := total, TotalKeys
		key, isTotal := strings.CutPrefix(config, TotalPrefix)
		if !isTotal {
			var name string
			var isTenant bool
			if name, key, isTenant = SplitConfigName(config); !isTenant {
				return nil, nil, Invalid(kafka.TruncateName(config), "unknown config (expected %sNAME.KEY or %sKEY)", TenantPrefix, TotalPrefix)
			}
			if tenants[name] == nil {
				tenants[name] = s.keysOf(name)
			}
			keys, known = tenants[name], Keys
		}
		if value := values[config]; value != nil {
			keys[key] = *value
			continue
		}
		// A mistyped key would leave a limit or a right in place without a word.
		if err := checkKnown(known, key); err != nil {
			return nil, nil, Invalid(kafka.TruncateName(config), "%v", err)
		}
		delete(keys, key)
	}
	return total, tenants, nil
}

// keysOf returns a copy of the keys of a tenant, which need not exist.
func (s *Set) keysOf(name string) map[string]string {
	if t := s.Get(name); t != nil {
		return maps.Clone(t.Configs)
	}
	return map[string]string{}
}

// changes parses the keys of tenants, and returns those that differ from the stored ones.
func (s *Set) changes(tenants map[string]map[string]string) ([]Change, error) {
	var changes []Change
	count := len(s.All())
	lastCreated := ""
	for _, name := range slices.Sorted(maps.Keys(tenants)) {
		c := Change{Name: name, Old: s.Get(name)}
		if len(tenants[name]) > 0 {
			var err error
			if c.Next, err = ParseChange(name, s.keysOf(name), tenants[name]); err != nil {
				return nil, err
			}
		}
		switch {
		case c.Old == nil && c.Next == nil:
			continue
		case c.Old == nil:
			count++
			lastCreated = name
		case c.Next == nil:
			count--
		case maps.Equal(c.Old.Configs, c.Next.Configs):
			continue
		default:
			c.Next.FromFile = c.Old.FromFile
		}
		changes = append(changes, c)
	}
	if count > MaxTenants && lastCreated != "" {
		return nil, Invalid(ConfigName(lastCreated, KeyUsers), "this would make %d tenants, but the maximum is %d", count, MaxTenants)
	}
	return changes, nil
}

// checkSuperUsers rejects a super user whom a change names. One that a prefix matches, or that
// became a super user later, is simply not a member.
func (s *Set) checkSuperUsers(c Change) error {
	var before Tenant
	if c.Old != nil {
		before = *c.Old
	}
	for _, list := range []struct {
		key       string
		old, next []string
	}{{KeyUsers, before.Users, c.Next.Users}, {KeyAdmins, before.Admins, c.Next.Admins}} {
		for _, user := range list.next {
			if s.IsSuperUser(user) && !slices.Contains(list.old, user) {
				return Invalid(ConfigName(c.Name, list.key), "%q is in super.users, and a super user cannot be a member of a tenant", user)
			}
		}
	}
	return nil
}
