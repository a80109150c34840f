package namespace

import (
	"math"
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// rejected precedes a local name that the namespace cannot hold. No prefix begins with it.
const rejected = "\x00"

// Namespace is the view of one tenant. It is immutable. A nil Namespace is the view of an
// outsider, which contains everything and translates nothing.
type Namespace struct {
	prefix, key       string
	storedOf, localOf map[string]string        // the names of imported topics
	embeds            func(stored string) bool // see Embedding
}

var _ codec.Translator = (*Namespace)(nil)

// New returns the namespace of the names that begin with a prefix, which must not be empty.
func New(prefix string) *Namespace { return &Namespace{prefix: prefix, key: prefix} }

// Prefix returns the prefix, or "" for a nil Namespace.
func (n *Namespace) Prefix() string {
	if n == nil {
		return ""
	}
	return n.prefix
}

// Key returns a short string that is equal for namespaces that translate alike.
func (n *Namespace) Key() string {
	if n == nil {
		return ""
	}
	return n.key
}

// kindOf returns the kind of the names of a resource type, or 0 if no namespace has any.
func kindOf(t kafka.ResourceType) codec.NameKind {
	switch t {
	case kafka.ResourceTopic:
		return codec.TopicName
	case kafka.ResourceGroup, kafka.ResourceTransactionalID:
		return codec.ID
	}
	return 0
}

// maxLength returns the length of the longest local name of a kind.
func (n *Namespace) maxLength(kind codec.NameKind) int {
	if kind == codec.TopicName {
		return kafka.MaxTopicName - len(n.prefix)
	}
	return math.MaxInt16 - len(n.prefix)
}

func (n *Namespace) holds(kind codec.NameKind, local string) bool {
	return len(local) <= n.maxLength(kind) && !strings.HasPrefix(local, n.prefix)
}

// isNoTopic reports whether no topic has a name, although one can have it after a prefix.
func isNoTopic(kind codec.NameKind, name string) bool {
	return kind == codec.TopicName && (name == "" || name == "." || name == "..")
}

// Inward implements codec.Translator.
func (n *Namespace) Inward(kind codec.NameKind, local string) string {
	switch {
	case n == nil || kind == codec.Text || isNoTopic(kind, local):
		return local
	case !n.holds(kind, local):
		return rejected + local
	case kind == codec.TopicName && n.ImportAs(local) != "":
		return n.storedOf[local]
	}
	return n.prefix + local
}

// Outward implements codec.Translator.
func (n *Namespace) Outward(kind codec.NameKind, stored string) (string, bool) {
	switch {
	case n == nil || isNoTopic(kind, stored):
		return stored, true
	case kind == codec.Text:
		return n.localText(stored), true
	}
	if local, ok := n.local(kind, stored); ok {
		return local, true
	}
	if kind == codec.TopicName && n.Imports(kafka.TopicResource(stored)) {
		return n.localOf[stored], true
	}
	local, wasRejected := strings.CutPrefix(stored, rejected)
	if !wasRejected || n.holds(kind, local) {
		return "", false
	}
	return local, true
}

// local returns the local name of a stored name that is inside.
func (n *Namespace) local(kind codec.NameKind, stored string) (string, bool) {
	local, ok := strings.CutPrefix(stored, n.prefix)
	if ok && kind == codec.TopicName && n.ImportAs(local) != "" {
		return local, false
	}
	return local, ok && kind != 0 && n.holds(kind, local) && !isNoTopic(kind, local)
}

// Local returns the name by which members know a resource, or "" if they have none.
func (n *Namespace) Local(r kafka.Resource) string {
	local, _ := n.Outward(kindOf(r.Type), r.Name)
	return local
}

// Contains reports whether a resource is inside the namespace. Imported topics, the cluster, users
// and delegation tokens are not.
func (n *Namespace) Contains(r kafka.Resource) bool {
	if n == nil {
		return true
	}
	_, inside := n.local(kindOf(r.Type), r.Name)
	return inside
}

// Scope returns the resource whose ACLs apply to r, or false if r is not inside. A name
// that no topic can have is authorized as if it were inside, and so fails as it does in Kafka.
func (n *Namespace) Scope(r kafka.Resource) (kafka.Resource, bool) {
	if n != nil && isNoTopic(kindOf(r.Type), r.Name) {
		r.Name = n.prefix + r.Name
		return r, true
	}
	return r, n.Contains(r)
}

var (
	invalidCodes = map[kafka.ResourceType]kafka.Code{
		kafka.ResourceTopic: kafka.InvalidTopic, kafka.ResourceGroup: kafka.InvalidGroupID,
		kafka.ResourceTransactionalID: kafka.TransactionalIDAuthorizationFailed, // librdkafka retries other errors
	}
	nouns = map[kafka.ResourceType]string{
		kafka.ResourceTopic: "topic name", kafka.ResourceGroup: "group ID", kafka.ResourceTransactionalID: "transactional ID",
	}
)

// Check returns an error if Inward has rejected the name of a resource.
func (n *Namespace) Check(r kafka.Resource) error {
	local, isRejected := strings.CutPrefix(r.Name, rejected)
	if n == nil || !isRejected || kindOf(r.Type) == 0 {
		return nil
	}
	if longest := n.maxLength(kindOf(r.Type)); len(local) > longest {
		return kafka.Errorf(invalidCodes[r.Type], "the %s has %d characters; the maximum in this namespace is %d", nouns[r.Type], len(local), longest)
	}
	return kafka.Errorf(invalidCodes[r.Type], "%s %q begins with the tenant's prefix, which the broker adds itself (leave out its first %d characters)",
		nouns[r.Type], kafka.TruncateName(r.Name), len(n.prefix))
}
