package model

import (
	"cmp"
	"strings"

	"kaasd/internal/kafka"
)

// CompareEntities sorts ip entities last and defaults after named entities. It then
// sorts by name, with a user before its (user, client ID) pairs.
func CompareEntities(a, b kafka.Entity) int {
	return cmp.Or(
		TrueFirst(b.IP.Present, a.IP.Present),
		TrueFirst(!HasDefault(a), !HasDefault(b)),
		TrueFirst(a.User.Present, b.User.Present),
		CompareNames(a.User, b.User),
		CompareNames(a.ClientID, b.ClientID),
		CompareNames(a.IP, b.IP),
	)
}

// TrueFirst compares booleans so that true sorts first.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// HasDefault reports whether any component of e is a default.
func HasDefault(e kafka.Entity) bool { return e.User.Default || e.ClientID.Default || e.IP.Default }

// CompareNames sorts an absent component first and a default last. A prefix follows the same name.
func CompareNames(a, b kafka.EntityName) int {
	return cmp.Or(
		TrueFirst(!a.Present, !b.Present),
		TrueFirst(!a.Default, !b.Default),
		strings.Compare(a.Name, b.Name),
		TrueFirst(!a.Prefix, !b.Prefix),
	)
}
