package tenantplan

import (
	"slices"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
	"kaasd/internal/tenant/stored"
)

type resourceType struct {
	id         kafka.ResourceType
	noun       string
	kind       codec.NameKind
	operations []kafka.Operation // that apply to a resource that exists
}

var resourceTypes = []resourceType{
	{kafka.ResourceTopic, OfTopic, codec.TopicName, []kafka.Operation{kafka.OpRead, kafka.OpWrite, kafka.OpDelete, opTrim,
		kafka.OpAlter, kafka.OpDescribe, kafka.OpDescribeConfigs, kafka.OpAlterConfigs}},
	{kafka.ResourceGroup, OfGroup, codec.ID, []kafka.Operation{kafka.OpRead, kafka.OpDelete,
		kafka.OpDescribe, kafka.OpDescribeConfigs, kafka.OpAlterConfigs}},
	{kafka.ResourceTransactionalID, OfTransactionalID, codec.ID, []kafka.Operation{kafka.OpWrite, kafka.OpDescribe}},
	{kafka.ResourceCluster, OfCluster, 0, []kafka.Operation{kafka.OpCreate, kafka.OpAlter, kafka.OpDescribe,
		kafka.OpClusterAction, kafka.OpDescribeConfigs, kafka.OpAlterConfigs, kafka.OpIdempotentWrite}},
}

// opTrim is DeleteRecords. It needs Delete, but also works on a protected topic.
const opTrim kafka.Operation = 31

// rights has a bit for each operation.
type rights uint32

func (r rights) has(op kafka.Operation) bool { return r&(1<<op) != 0 }

// format returns the value of Effect.Operations.
func (t resourceType) format(r rights) string {
	var words []string
	for _, op := range t.operations {
		switch {
		case !r.has(op):
		case op == opTrim:
			words = append(words, "trim")
		default:
			words = append(words, kafka.Word(op))
		}
	}
	if len(words) == len(t.operations) {
		return "all"
	}
	return strings.Join(words, ",")
}

// world decides requests as the broker does before or after a change.
type world struct {
	acls       *auth.Index
	tenants    *stored.Set
	authorizer *auth.Standard // nil allows everything
}

var _ auth.Metadata = (*world)(nil)

func newWorld(authorizer *auth.Standard, acls *auth.Index, tenants *stored.Set) *world {
	w := &world{acls: acls, tenants: tenants}
	if authorizer != nil {
		w.authorizer = authorizer.At(w)
	}
	return w
}

// ACLIndex implements auth.Metadata.
func (w *world) ACLIndex() *auth.Index { return w.acls }

// Tenants implements auth.Metadata.
func (w *world) Tenants() *stored.Set { return w.tenants }

func (w *world) fileACLs() *auth.Index {
	if w.authorizer == nil {
		return nil
	}
	return w.authorizer.File()
}

// view is a world as one caller sees it.
type view struct {
	*world
	caller auth.Caller
	tenant *stored.Tenant
	names  *namespace.Namespace
}

func (w *world) viewOf(caller auth.Caller) view {
	v := view{world: w, caller: caller, tenant: auth.TenantOf(w, caller.Principal)}
	if v.tenant != nil {
		v.names = v.tenant.Names
	}
	return v
}

// class is equal for views that allow the same.
type class struct {
	auth.Class
	tenant *stored.Tenant
}

func (v view) class() class {
	if v.authorizer == nil {
		return class{tenant: v.tenant}
	}
	return class{v.authorizer.ClassOf(v.caller), v.tenant}
}

func (v view) allows(op kafka.Operation, r kafka.Resource) bool {
	if op == opTrim {
		op = kafka.OpDelete
	} else if op == kafka.OpDelete && r.Type == kafka.ResourceTopic && v.tenants.OfName(r.Name).Protects(r.Name) {
		return false
	}
	if v.names.Imports(r) {
		return v.authorizer != nil && v.authorizer.AuthorizeImport(v.caller, op, r)
	}
	return v.names.Contains(r) && (v.authorizer == nil || v.authorizer.Authorize(v.caller, op, r))
}

func (v view) rights(t resourceType, name string) (r rights) {
	for _, op := range t.operations {
		if v.allows(op, kafka.Resource{Type: t.id, Name: name}) {
			r |= 1 << op
		}
	}
	return r
}

// reach returns the prefixes outside which the view allows nothing.
func (v view) reach(t kafka.ResourceType) []string {
	switch {
	case v.authorizer == nil:
		return []string{""}
	case v.names != nil:
		return append(v.names.Imported(), v.names.Prefix())
	}
	return v.authorizer.Reach(v.caller.Principal, t)
}

// withPrefixes returns those of the sorted names that have one of the prefixes, which it sorts.
func withPrefixes(names, prefixes []string) (found []string) {
	slices.Sort(prefixes)
	for _, prefix := range prefixes {
		start, _ := slices.BinarySearch(names, prefix)
		names = names[start:]
		for len(names) > 0 && strings.HasPrefix(names[0], prefix) {
			found = append(found, names[0])
			names = names[1:]
		}
	}
	return found
}
