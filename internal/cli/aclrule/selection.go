package aclrule

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

// Flags holds the flags of an acl command.
type Flags struct {
	Users, Principals, Hosts         []string
	Topics, Groups, TransactionalIDs []string
	Tokens, TokenOwners              []string
	Operations                       []string
	FullAccess                       []string // prefixes
	Cluster, Prefix                  bool
	Producer, Consumer               bool
	Deny                             bool
}

// Selection is the validated form of Flags. An empty list selects everything.
type Selection struct {
	principals, hosts  []string
	resources          []Resource
	operations         []Operation
	producer, consumer bool
	permission         kmsg.ACLPermissionType
}

type operationsByType map[kmsg.ACLResourceType][]Operation

// The shorthands are those of kafka-acls.sh.
var (
	producerOperations = operationsByType{
		kmsg.ACLResourceTypeTopic:           {opWrite, opCreate, opDescribe},
		kmsg.ACLResourceTypeTransactionalId: {opWrite, opDescribe},
	}
	consumerOperations = operationsByType{
		kmsg.ACLResourceTypeTopic: {opRead, opDescribe},
		kmsg.ACLResourceTypeGroup: {opRead},
	}
)

// validOperations lists the operations that a broker checks for each resource type.
var validOperations = map[kmsg.ACLResourceType]string{
	kmsg.ACLResourceTypeTopic:           "all read write create delete alter describe describe-configs alter-configs",
	kmsg.ACLResourceTypeGroup:           "all read delete describe describe-configs alter-configs",
	kmsg.ACLResourceTypeCluster:         "all create alter describe cluster-action describe-configs alter-configs idempotent-write",
	kmsg.ACLResourceTypeTransactionalId: "all write describe two-phase-commit",
	kmsg.ACLResourceTypeDelegationToken: "all describe",
	kmsg.ACLResourceTypeUser:            "all create-tokens describe-tokens",
}

// Operations returns the values of --operation.
func Operations() []string {
	words := strings.Fields(strings.Join(slices.Collect(maps.Values(validOperations)), " "))
	slices.Sort(words)
	return slices.Compact(words)
}

// Parse validates the flags. Its errors are usage errors.
func (f Flags) Parse() (Selection, error) {
	f, err := f.withFullAccess()
	if err != nil {
		return Selection{}, err
	}
	s := Selection{hosts: f.Hosts, producer: f.Producer, consumer: f.Consumer, permission: kmsg.ACLPermissionTypeAllow}
	if f.Deny {
		s.permission = kmsg.ACLPermissionTypeDeny
	}
	// An unset shell variable must not widen a selection.
	values := slices.Concat(f.Users, f.Principals, f.Hosts, f.Topics, f.Groups, f.TransactionalIDs, f.Tokens, f.TokenOwners)
	if slices.Contains(values, "") {
		return s, exit.Usagef("a name or host is empty (use '*' for all)")
	}
	for _, user := range f.Users {
		if name, ok := strings.CutPrefix(user, "User:"); ok {
			return s, exit.Usagef("--user: %q is a principal (use --user %s or --principal)", user, name)
		}
		s.principals = append(s.principals, "User:"+user)
	}
	for _, principal := range f.Principals {
		if !strings.Contains(principal, ":") { // brokers store any other text
			return s, notAPrincipal("--principal", principal)
		}
		s.principals = append(s.principals, principal)
	}
	for _, word := range strings.FieldsFunc(strings.Join(f.Operations, ","), func(r rune) bool { return r == ',' }) {
		op, ok := parseOperation(word)
		if !ok {
			hint := textfile.DidYouMean(word, Operations(), "use "+strings.Join(Operations(), ", "))
			return s, exit.Usagef("--operation: unknown operation %q%s", word, hint)
		}
		s.operations = append(s.operations, op)
	}
	s.resources = f.resources()
	switch {
	case len(f.Operations) > 0 && len(s.operations) == 0:
		return s, exit.Usagef("--operation is empty")
	case f.Prefix && !slices.ContainsFunc(s.resources, func(r Resource) bool { return r.Type != kmsg.ACLResourceTypeCluster }):
		return s, exit.Usagef("--prefix requires a name, such as --topic")
	case (f.Producer || f.Consumer) && len(f.Topics) == 0:
		return s, exit.Usagef("--producer and --consumer require --topic")
	case f.Consumer && len(f.Groups) == 0:
		return s, exit.Usagef("--consumer requires --group")
	}
	return s, nil
}

// withFullAccess returns the flags that FullAccess is short for.
func (f Flags) withFullAccess() (Flags, error) {
	if len(f.FullAccess) == 0 {
		return f, nil
	}
	hasOperations := len(f.Operations) > 0 || f.Producer || f.Consumer
	if hasOperations || len(f.resources()) > 0 {
		return f, exit.Usagef("--full-access selects the resources and the operations (use a second command for others)")
	}
	for _, prefix := range f.FullAccess {
		if prefix == "" || strings.Contains(prefix, "*") {
			return f, exit.Usagef("--full-access: %q is not the beginning of a name (such as shop., without *)", prefix)
		}
	}
	f.Topics = f.FullAccess
	f.Groups = f.FullAccess
	f.TransactionalIDs = f.FullAccess
	f.Prefix = true
	f.Operations = []string{"all"}
	return f, nil
}

func (f Flags) resources() (resources []Resource) {
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if f.Cluster {
		resources = append(resources, Resource{kmsg.ACLResourceTypeCluster, "kafka-cluster", pattern})
	}
	if f.Prefix {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	add := func(kind kmsg.ACLResourceType, names []string) {
		for _, name := range names {
			resources = append(resources, Resource{kind, name, pattern})
		}
	}
	add(kmsg.ACLResourceTypeTopic, f.Topics)
	add(kmsg.ACLResourceTypeGroup, f.Groups)
	add(kmsg.ACLResourceTypeTransactionalId, f.TransactionalIDs)
	add(kmsg.ACLResourceTypeDelegationToken, f.Tokens)
	add(kmsg.ACLResourceTypeUser, f.TokenOwners)
	return resources
}

func (s Selection) operationsOn(kind kmsg.ACLResourceType) []Operation {
	operations := slices.Clone(s.operations)
	if s.producer {
		operations = append(operations, producerOperations[kind]...)
	}
	if s.consumer {
		operations = append(operations, consumerOperations[kind]...)
	}
	return operations
}

// Expand returns the ACLs that acl add creates. It rejects those that could have no effect.
func (s Selection) Expand() ([]ACL, error) {
	switch {
	case len(s.principals) == 0:
		return nil, exit.Usagef("missing --user or --principal")
	case len(s.resources) == 0:
		return nil, exit.Usagef("missing resource (such as --topic, --group or --cluster)")
	}
	for _, principal := range s.principals {
		if err := checkPrincipal("--principal", principal); err != nil {
			return nil, err
		}
	}
	hosts := orElse(s.hosts, kafka.Wildcard)
	for _, host := range hosts {
		if err := checkHost(host); err != nil {
			return nil, err
		}
	}
	var acls []ACL
	for _, r := range s.resources {
		operations := s.operationsOn(r.Type)
		if err := validate(r, operations); err != nil {
			return nil, err
		}
		for _, principal := range s.principals {
			for _, host := range hosts {
				for _, op := range operations {
					acls = append(acls, ACL{principal, host, s.permission, op, r})
				}
			}
		}
	}
	return Sorted(acls), nil
}

func validate(r Resource, operations []Operation) error {
	if err := checkResource(r); err != nil {
		return err
	}
	if len(operations) == 0 {
		return exit.Usagef("no operation for %s %s (use --operation; --producer covers topics and transactional IDs, "+
			"and --consumer topics and groups)", kafka.Word(r.Type), r.Name)
	}
	valid := strings.Fields(validOperations[r.Type])
	for _, op := range operations {
		if !slices.Contains(valid, kafka.Word(op)) {
			return exit.Usagef("--operation: %s does not apply to a %s (use %s)", kafka.Word(op), kafka.Word(r.Type), strings.Join(valid, ", "))
		}
	}
	return nil
}

// IsEverything reports whether the selection names no principal and no resource.
func (s Selection) IsEverything() bool { return len(s.principals) == 0 && len(s.resources) == 0 }

// Exact returns the ACLs that have the selected values and permission.
func (s Selection) Exact(acls []ACL) []ACL {
	anyOperation := len(s.operations) == 0 && !s.producer && !s.consumer
	return filter(acls, func(a ACL) bool {
		operation := anyOperation || slices.Contains(s.operationsOn(a.Type), a.Operation)
		return a.Permission == s.permission && operation &&
			selects(s.principals, a.Principal) && selects(s.hosts, a.Host) && selects(s.resources, a.Resource)
	})
}

// Overriding returns the denials that take precedence over some of what the selection allows.
func (s Selection) Overriding(acls []ACL) []ACL {
	if s.permission == kmsg.ACLPermissionTypeDeny {
		return nil
	}
	s.permission = kmsg.ACLPermissionTypeDeny
	if slices.Contains(s.operations, opAll) {
		s.operations, s.producer, s.consumer = nil, false, false
	}
	return s.Applicable(acls)
}

// Users returns the names of the selected principals of the type User, except the wildcard.
func (s Selection) Users() (users []string) {
	for _, principal := range s.principals {
		if name, ok := strings.CutPrefix(principal, kafka.PrincipalUser+":"); ok && name != kafka.Wildcard {
			users = append(users, name)
		}
	}
	return users
}

// HasAllUsers reports whether User:* is selected.
func (s Selection) HasAllUsers() bool {
	return slices.Contains(s.principals, kafka.User(kafka.Wildcard).String())
}

// UnknownHosts returns the selected hosts that no client has.
func (s Selection) UnknownHosts() []string {
	return slices.DeleteFunc(slices.Clone(s.hosts), func(host string) bool { return checkHost(host) == nil })
}

func selects[T comparable](selected []T, value T) bool {
	return len(selected) == 0 || slices.Contains(selected, value)
}

func filter(acls []ACL, keep func(ACL) bool) []ACL {
	kept := []ACL{}
	for _, a := range acls {
		if keep(a) {
			kept = append(kept, a)
		}
	}
	return kept
}
