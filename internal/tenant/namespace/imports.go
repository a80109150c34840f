package namespace

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// ImportOperations are all that a member can be allowed on an imported topic.
var ImportOperations = []kafka.Operation{kafka.OpRead, kafka.OpDescribe, kafka.OpDescribeConfigs}

// WithImports returns a namespace with the prefix of n, in which each key of imports is the local
// name of a topic outside. The values must be distinct. It keeps the map.
func (n *Namespace) WithImports(imports map[string]string) *Namespace {
	next := &Namespace{prefix: n.prefix, storedOf: imports, localOf: make(map[string]string, len(imports))}
	for local, stored := range imports {
		next.localOf[stored] = local
	}
	next.key = fmt.Sprintf("%s %x", n.prefix, sha256.Sum256(fmt.Append(nil, imports))) // fmt sorts a map
	return next
}

// HasImports reports whether the namespace imports any topic.
func (n *Namespace) HasImports() bool { return n != nil && len(n.storedOf) > 0 }

// Imports reports whether a resource is an imported topic.
func (n *Namespace) Imports(r kafka.Resource) bool {
	return n.HasImports() && r.Type == kafka.ResourceTopic && n.localOf[r.Name] != ""
}

// Imported returns the stored names of the imported topics, sorted.
func (n *Namespace) Imported() []string {
	if !n.HasImports() {
		return nil
	}
	return slices.Sorted(maps.Keys(n.localOf))
}

// ImportAs returns the stored name of the topic that is imported under a local name, or "".
func (n *Namespace) ImportAs(local string) string {
	if !n.HasImports() {
		return ""
	}
	return n.storedOf[local]
}

// ChangedImports returns the local names of the imports of n and of next that do not mean the
// same topic in both, sorted.
func (n *Namespace) ChangedImports(next *Namespace) (changed []string) {
	if n.Key() == next.Key() {
		return nil
	}
	for _, side := range []*Namespace{n, next} {
		if side == nil {
			continue
		}
		for local := range side.storedOf {
			if n.Inward(codec.TopicName, local) != next.Inward(codec.TopicName, local) {
				changed = append(changed, local)
			}
		}
	}
	slices.Sort(changed)
	return slices.Compact(changed)
}

// Extends reports whether n differs from old at most by further imports. Each name of a topic that
// exists then keeps its meaning.
func (n *Namespace) Extends(old *Namespace) bool {
	if n.Key() == old.Key() {
		return true
	}
	wasImport := func(local string) bool { return old.ImportAs(local) != "" }
	return n.Prefix() == old.Prefix() && !slices.ContainsFunc(old.ChangedImports(n), wasImport)
}
