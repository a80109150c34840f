package epoch

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"kaasd/internal/kafka"
)

// Role determines who else can hold a partition at the same time.
type Role int8

// The roles. Their values are part of the disk format.
const (
	Active  Role = iota // one member of the group
	Standby             // one member of each process that lacks the active task
	Shared              // any number of members
)

// Resource is a topic, or a subtopology of a streams group, in one role.
type Resource struct {
	Subtopology string
	Topic       kafka.TopicID
	Role        Role
}

// Unit is what members are assigned: a topic partition or a Streams task.
type Unit struct {
	Resource
	Partition int32
}

// As returns the unit in another role.
func (u Unit) As(role Role) Unit {
	u.Role = role
	return u
}

func compareUnits(a, b Unit) int {
	if a.Resource == b.Resource {
		return cmp.Compare(a.Partition, b.Partition)
	}
	return cmp.Or(cmp.Compare(a.Role, b.Role), strings.Compare(a.Subtopology, b.Subtopology), bytes.Compare(a.Topic[:], b.Topic[:]))
}

// AppendUnits appends one unit for each of the partitions.
func AppendUnits(units []Unit, r Resource, partitions ...int32) []Unit {
	for _, p := range partitions {
		units = append(units, Unit{r, p})
	}
	return units
}

// maxReported bounds the units in one heartbeat, which take ten times their size on
// the wire. It is twice the broker's partition limit.
const maxReported = 200_000

// AppendReported is AppendUnits for partitions that a client has sent.
func AppendReported(units []Unit, r Resource, partitions []int32) ([]Unit, error) {
	if len(units)+len(partitions) > maxReported {
		return nil, kafka.Errorf(kafka.InvalidRequest, "a member cannot own more than %d partitions or tasks", maxReported)
	}
	return AppendUnits(units, r, partitions...), nil
}

// Set is an immutable, sorted list of distinct units.
type Set []Unit

// NewSet takes ownership of units and returns them as a set that is not nil.
func NewSet(units []Unit) Set {
	if units == nil {
		return Set{}
	}
	slices.SortFunc(units, compareUnits)
	return slices.Compact(units)
}

func (s Set) index(u Unit) (int, bool) { return slices.BinarySearchFunc(s, u, compareUnits) }

// Contains reports whether u is in the set.
func (s Set) Contains(u Unit) bool {
	_, found := s.index(u)
	return found
}

// covers reports whether the set has u, or the active task of which u is a standby.
func (s Set) covers(u Unit) bool { return s.Contains(u) || s.Contains(u.As(Active)) }

// Split returns the units that match, and the rest.
func (s Set) Split(match func(Unit) bool) (matching, rest Set) {
	for _, u := range s {
		if match(u) {
			matching = append(matching, u)
		} else {
			rest = append(rest, u)
		}
	}
	return matching, rest
}

// ByResource yields each resource with a new slice of its partitions.
func (s Set) ByResource() iter.Seq2[Resource, []int32] {
	return func(yield func(Resource, []int32) bool) {
		var partitions []int32
		for i, u := range s {
			partitions = append(partitions, u.Partition)
			if i+1 < len(s) && s[i+1].Resource == u.Resource {
				continue
			}
			if !yield(u.Resource, partitions) {
				return
			}
			partitions = nil
		}
	}
}
