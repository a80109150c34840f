// Package aclrule turns the flags of the acl commands into ACLs to add, and into
// filters for those that exist.
package aclrule

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/kafka"
)

// Resource is the resource pattern of an ACL.
type Resource struct {
	Type    kmsg.ACLResourceType        `json:"resource_type"`
	Name    string                      `json:"resource_name"`
	Pattern kmsg.ACLResourcePatternType `json:"pattern_type"`
}

// ACL allows or denies one operation.
type ACL struct {
	Principal  string                 `json:"principal"`
	Host       string                 `json:"host"`
	Permission kmsg.ACLPermissionType `json:"permission"`
	Operation  Operation              `json:"operation"`
	Resource
}

func (a ACL) String() string { return a.ForBroker().Words() }

// Sorted sorts acls in place for display, and returns them without duplicates.
func Sorted(acls []ACL) []ACL {
	slices.SortFunc(acls, func(x, y ACL) int {
		return cmp.Or(cmp.Compare(x.Principal, y.Principal), cmp.Compare(x.Type, y.Type), cmp.Compare(x.Name, y.Name),
			cmp.Compare(x.Pattern, y.Pattern), cmp.Compare(x.Host, y.Host), cmp.Compare(x.Permission, y.Permission),
			cmp.Compare(x.Operation, y.Operation))
	})
	return slices.Compact(acls)
}

// Rows returns a table of sorted ACLs. Those that differ only in the operation share a row.
func Rows(acls []ACL) [][]string {
	rows := [][]string{{"PRINCIPAL", "HOST", "PERMISSION", "RESOURCE", "NAME", "PATTERN", "OPERATIONS"}}
	for _, a := range acls {
		row := []string{a.Principal, a.Host, kafka.Word(a.Permission), kafka.Word(a.Type), a.Name, kafka.Word(a.Pattern)}
		if last := rows[len(rows)-1]; slices.Equal(last[:len(row)], row) {
			last[len(row)] += "," + kafka.Word(a.Operation)
		} else {
			rows = append(rows, append(row, kafka.Word(a.Operation)))
		}
	}
	return rows
}

func (r Resource) isWildcard() bool {
	return r.Name == "*" && r.Pattern == kmsg.ACLResourcePatternTypeLiteral
}
