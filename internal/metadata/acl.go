package metadata

import (
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
)

// storedACL is the disk format of an ACL. Enums use their protocol numbers.
type storedACL struct {
	Type       kafka.ResourceType `json:"type"`
	Name       Name               `json:"name"`
	Pattern    kafka.PatternType  `json:"pattern"`
	Principal  Name               `json:"principal"`
	Host       Name               `json:"host"`
	Operation  kafka.Operation    `json:"operation"`
	Permission kafka.Permission   `json:"permission"`
}

// ACLCreated adds an ACL.
type ACLCreated struct{ storedACL }

// ACLDeleted deletes an ACL.
type ACLDeleted struct{ storedACL }

// NewACLCreated returns the change that adds a.
func NewACLCreated(a kafka.ACL) ACLCreated { return ACLCreated{newStoredACL(a)} }

// NewACLDeleted returns the change that deletes a.
func NewACLDeleted(a kafka.ACL) ACLDeleted { return ACLDeleted{newStoredACL(a)} }

func newStoredACL(a kafka.ACL) storedACL {
	return storedACL{a.Type, Name(a.Name), a.Pattern, Name(a.Principal), Name(a.Host), a.Operation, a.Permission}
}

func (f storedACL) acl() kafka.ACL {
	return kafka.ACL{
		Type: f.Type, Name: string(f.Name), Pattern: f.Pattern, Principal: string(f.Principal), Host: string(f.Host),
		Operation: f.Operation, Permission: f.Permission,
	}
}

func (ACLCreated) kind() string { return "ACLCreated" }
func (ACLDeleted) kind() string { return "ACLDeleted" }

// apply succeeds if the ACL already exists.
func (c ACLCreated) apply(d *Draft) error {
	a := c.acl()
	if err := a.CheckStored(); err != nil {
		return err
	}
	d.charge(c)
	d.acls = d.acls.With(a)
	d.aclsVersion++
	return nil
}

func (c ACLDeleted) apply(d *Draft) error {
	a := c.acl()
	if !d.HasACL(a) {
		return kafka.Errorf(kafka.ResourceNotFound, "ACL does not exist: %s", a)
	}
	d.charge(c)
	d.acls = d.acls.Without(a)
	d.aclsVersion++
	return nil
}

func (c ACLCreated) growth(m *Image) (kind entryKind, bytes int) {
	if m.HasACL(c.acl()) {
		return aclEntries, 0
	}
	return aclEntries, c.bytes()
}

func (c ACLDeleted) growth(m *Image) (kind entryKind, bytes int) {
	if !m.HasACL(c.acl()) {
		return aclEntries, 0
	}
	return aclEntries, -c.bytes()
}

// bytes returns the ACL's estimated memory use.
func (f storedACL) bytes() int {
	return entryOverhead[aclEntries] + len(f.Name) + len(f.Principal) + len(f.Host)
}

func (c ACLCreated) checkNew(m *Image) error {
	if m.HasACL(c.acl()) {
		return nil
	}
	for _, part := range []struct {
		field string
		name  Name
	}{{"resource name", c.Name}, {"principal", c.Principal}, {"host", c.Host}} {
		if len(part.name) > kafka.MaxName {
			return kafka.Errorf(kafka.InvalidRequest, "ACL %s %.64q~ has %d bytes; the maximum is %d", part.field, string(part.name), len(part.name), kafka.MaxName)
		}
	}
	return nil
}

func (ACLDeleted) checkNew(*Image) error { return nil }

// HasACL reports whether a exists.
func (m *Image) HasACL(a kafka.ACL) bool { return m.acls.Has(a) }

// ACLIndex returns the ACLs. Two images return the same pointer if no ACL was changed
// between them.
func (m *Image) ACLIndex() *auth.Index { return m.acls }

// ACLs returns all ACLs, sorted by resource.
func (m *Image) ACLs() []kafka.ACL { return slices.Collect(m.acls.All()) }
