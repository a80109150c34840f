package credstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

// ACLVersion is the first file version in which users have ACLs. Releases that do not
// know the field warn about this version, so they do not drop the ACLs silently.
const ACLVersion = 2

// The names are those of Strimzi's KafkaUser.
var (
	aclPermissions = map[string]kafka.Permission{"allow": kafka.PermissionAllow, "deny": kafka.PermissionDeny}
	aclPatterns    = map[string]kafka.PatternType{"literal": kafka.PatternLiteral, "prefix": kafka.PatternPrefixed}
	aclResources   = map[string]kafka.ResourceType{
		"topic": kafka.ResourceTopic, "group": kafka.ResourceGroup, "cluster": kafka.ResourceCluster,
		"transactionalId": kafka.ResourceTransactionalID,
	}
	aclOperations = map[string]kafka.Operation{
		"All": kafka.OpAll, "Read": kafka.OpRead, "Write": kafka.OpWrite, "Create": kafka.OpCreate, "Delete": kafka.OpDelete,
		"Alter": kafka.OpAlter, "Describe": kafka.OpDescribe, "ClusterAction": kafka.OpClusterAction,
		"DescribeConfigs": kafka.OpDescribeConfigs, "AlterConfigs": kafka.OpAlterConfigs, "IdempotentWrite": kafka.OpIdempotentWrite,
	}
)

// CheckACLs returns the first error in a value of the field "acls".
func CheckACLs(value json.RawMessage) error {
	if !json.Valid(value) || !utf8.Valid(value) {
		return errors.New("acls is not JSON")
	}
	r := newReader(value, 0)
	r.acls()
	for _, f := range r.findings {
		if f.Kind == Bad {
			return errors.New(f.String())
		}
	}
	return nil
}

// ACLsNeedAuthorizer reports whether a value that has passed CheckACLs has a rule that needs a named authorizer.
func ACLsNeedAuthorizer(value json.RawMessage) bool {
	return len(value) > 0 && slices.ContainsFunc(newReader(value, 0).acls(), kafka.ACL.NeedsAuthorizer)
}

// acls reads a list of rules, and returns their ACLs without a principal.
func (r *reader) acls() (acls []kafka.ACL) {
	r.array("acls", func(field string) { acls = append(acls, r.aclRule(field)...) })
	return acls
}

// aclRule returns one ACL for each operation of a rule.
func (r *reader) aclRule(field string) (acls []kafka.ACL) {
	acl := kafka.ACL{Host: kafka.Wildcard, Permission: kafka.PermissionAllow}
	var operations []kafka.Operation
	addOperation := func(field string) {
		if op := choice(r, field, aclOperations); !slices.Contains(operations, op) {
			operations = append(operations, op)
		}
	}
	seen := map[string]bool{}
	line, ok := r.object(field, false, func(key string) {
		seen[key] = true
		switch path := field + "." + key; key {
		case "type":
			acl.Permission = choice(r, path, aclPermissions)
		case "resource":
			r.aclResource(path, &acl)
		case "host":
			acl.Host = r.aclHost(path)
		case "operation":
			addOperation(path)
		case "operations":
			r.array(path, addOperation)
		default:
			r.unknownInACL(field, key, "resource, operations, type or host")
		}
	})
	switch {
	case !ok:
	case !seen["resource"]:
		r.report(Bad, line, field+".resource", "is missing")
	case seen["operation"] && seen["operations"]:
		r.report(Bad, line, field, "has both operation and operations (keep only operations)")
	case len(operations) == 0:
		r.report(Bad, line, field+".operations", "is missing or empty (list operations such as Read and Describe)")
	}
	for _, acl.Operation = range operations {
		acls = append(acls, acl)
	}
	r.memory += 2 * (aclRuleBytes + int64(len(acl.Name)+len(acls)*aclBytes))
	return acls
}

func (r *reader) aclResource(field string, acl *kafka.ACL) {
	acl.Pattern = kafka.PatternLiteral
	typed := false
	line, ok := r.object(field, false, func(key string) {
		switch path := field + "." + key; key {
		case "type":
			typed = true
			acl.Type = choice(r, path, aclResources)
		case "name":
			acl.Name = r.text(path, false)
		case "patternType":
			acl.Pattern = choice(r, path, aclPatterns)
		default:
			r.unknownInACL(field, key, "type, name or patternType")
		}
	})
	switch {
	case !ok:
	case !typed:
		r.report(Bad, line, field+".type", "is missing")
	case acl.Type == kafka.ResourceCluster: // there is only one, so Strimzi ignores the name too
		acl.Name, acl.Pattern = kafka.Cluster.Name, kafka.PatternLiteral
	case acl.Name == "":
		r.report(Bad, line, field+".name", `is missing or empty (use "*" for every name)`)
	case len(acl.Name) > math.MaxInt16:
		r.report(Bad, line, field+".name", "is longer than %d bytes", math.MaxInt16)
	default:
		if doubt := nameDoubt(*acl); doubt != "" {
			r.report(UnmatchedACL, line, field+".name", "%.64q %s", acl.Name, doubt)
		}
	}
}

// nameDoubt says why a rule may not match the names that its author meant. A denial then denies nothing.
func nameDoubt(acl kafka.ACL) string {
	switch {
	case acl.Name == kafka.Wildcard && acl.Pattern == kafka.PatternLiteral:
		return ""
	case strings.Contains(acl.Name, kafka.Wildcard):
		return `has no wildcard (use "*" alone as a literal name, or the start of the names with "patternType": "prefix")`
	case acl.Type == kafka.ResourceTopic && kafka.CheckTopicName(acl.Name) != nil && strings.Trim(acl.Name, ".") != "":
		return `matches no topic (write one name per rule, of letters, digits, ".", "_" and "-")`
	case strings.TrimSpace(acl.Name) != acl.Name:
		return "begins or ends with a space, which is part of the name"
	}
	return ""
}

func (r *reader) aclHost(field string) string {
	before := len(r.findings)
	host := r.text(field, false)
	valid := host == kafka.Wildcard || kafka.HostRange(host).IsValid()
	if !valid && len(r.findings) == before {
		r.report(Bad, r.currentLine(), field, `%.64q matches no client (use "*", an IP address or a CIDR range)`, host)
	}
	return host
}

// unknownInACL rejects the file, because a rule without one of its fields can allow more
// than its author meant.
func (r *reader) unknownInACL(field, key, known string) {
	r.report(Bad, r.currentLine(), field, "has the unknown field %.64q (use %s)", textfile.SafeName(key), known)
	r.skip(r.next(), field)
}

// choice reads a string that must be a key of values.
func choice[T any](r *reader, field string, values map[string]T) T {
	before := len(r.findings)
	text := r.text(field, false)
	value, ok := values[text]
	if !ok && len(r.findings) == before {
		r.report(Bad, r.currentLine(), field, "%.64q is not one of %s", text, strings.Join(slices.Sorted(maps.Keys(values)), ", "))
	}
	return value
}

// array reads null or an array. read gets the path of each element and must consume it.
func (r *reader) array(field string, read func(path string)) {
	token := r.next()
	if token == nil {
		return
	}
	if token != json.Delim('[') {
		r.wrongType(token, field, "an array")
		return
	}
	for i := 0; r.more(); i++ {
		read(fmt.Sprintf("%s[%d]", field, i))
	}
	r.next()
}

// collectACLs returns the distinct ACLs of all users, sorted.
func collectACLs(users map[string]*User) []kafka.ACL {
	var all []kafka.ACL
	for _, u := range users {
		all = append(all, u.ACLs...)
	}
	slices.SortFunc(all, kafka.ACL.Compare)
	return slices.Compact(all)
}

// isMisplacedACL reports whether an unknown field was probably meant as ACLs.
func isMisplacedACL(key string) bool {
	key = lettersOf(key)
	isACLs := textfile.IsTypo(key, "acls") && key != "acks"
	return isACLs || key == "authorization"
}
