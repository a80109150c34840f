package archive

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"path"
	"strconv"
	"strings"
	"unique"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/wal"
)

// Prefix begins the names of all segments and manifests.
const Prefix = "log/"

const (
	segmentSuffix  = ".segment"
	manifestSuffix = ".manifest"
)

// TopicPrefix returns the prefix of the names of a topic's objects.
func TopicPrefix(id kafka.TopicID) string { return Prefix + id.String() + "/" }

// objectID identifies an object among those of its log.
type objectID struct {
	epoch, sequence int64
	incarnation     unique.Handle[string]
}

func (id objectID) name(log wal.LogID, suffix string) string {
	return fmt.Sprintf("%s%s/%d-%d-%s%s", Prefix, log, id.epoch, id.sequence, id.incarnation.Value(), suffix)
}

// Name is the parsed name of a segment or manifest.
type Name struct {
	Log      wal.LogID
	Manifest bool
	id       objectID
}

// ParseName parses the name of an object below Prefix.
func ParseName(s string) (Name, error) {
	log, err := wal.ParseLogKey(wal.LogPrefix + strings.TrimPrefix(path.Dir(s), Prefix))
	parts := strings.SplitN(strings.TrimSuffix(path.Base(s), path.Ext(s)), "-", 3)
	if err == nil && len(parts) == 3 {
		// An invalid number fails the comparison below.
		epoch, _ := strconv.ParseInt(parts[0], 10, 32)
		sequence, _ := strconv.ParseInt(parts[1], 10, 64)
		n := Name{log, path.Ext(s) == manifestSuffix, objectID{epoch, sequence, unique.Make(parts[2])}}
		if n.String() == s {
			return n, nil
		}
	}
	return Name{}, fmt.Errorf("%q is not the name of a segment or manifest", s)
}

// String returns the object name.
func (n Name) String() string {
	if n.Manifest {
		return n.id.name(n.Log, manifestSuffix)
	}
	return n.id.name(n.Log, segmentSuffix)
}

// Epoch returns the leader epoch in which the object was written.
func (n Name) Epoch() int32 { return int32(n.id.epoch) }

// Incarnation returns the writer of the object.
func (n Name) Incarnation() string { return n.id.incarnation.Value() }

// Compare orders the objects of one log from oldest to newest.
func (n Name) Compare(other Name) int {
	return cmp.Or(cmp.Compare(n.id.epoch, other.id.epoch), cmp.Compare(n.id.sequence, other.id.sequence))
}

// List yields the names of each log's objects. It ignores objects with other names and
// stops after an error.
func List(ctx context.Context, bucket object.Bucket) iter.Seq2[[]Name, error] {
	return func(yield func([]Name, error) bool) {
		var names []Name
		for info, err := range bucket.List(ctx, Prefix) {
			if err != nil {
				yield(nil, fmt.Errorf("list the segments and manifests: %w", err))
				return
			}
			name, err := ParseName(info.Name)
			if err != nil {
				continue
			}
			if len(names) > 0 && names[0].Log != name.Log {
				if !yield(names, nil) {
					return
				}
				names = nil
			}
			names = append(names, name)
		}
		if len(names) > 0 {
			yield(names, nil)
		}
	}
}
