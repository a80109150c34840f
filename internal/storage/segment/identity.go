package segment

import (
	"errors"
	"fmt"
	"path"
	"strconv"

	"kaasd/internal/storage/vfs"
)

// ErrUnreadable reports a meta.properties that is corrupt or from a later release.
var ErrUnreadable = errors.New("cannot be opened")

// IdentityError reports a data directory that has another node or cluster ID.
type IdentityError struct {
	Dir                string
	Key                string // node.id or cluster.id
	Stored, Configured string
}

// Error returns a message with both values.
func (e *IdentityError) Error() string {
	return fmt.Sprintf("data directory %s belongs to %s %s, not %s", e.Dir, e.Key, e.Stored, e.Configured)
}

// CheckProperties makes the checks of meta.properties that Open makes. It only reads, and
// accepts a directory whose file is missing or unreadable.
func CheckProperties(o Options) error {
	raw, err := vfs.ReadFile(o.FS, path.Join(o.Dir, propertiesFile), maxSmallFileBytes)
	if err == nil {
		_, err = decodeOwnProperties(raw, o)
		return err
	}
	return nil
}

// HoldsData reports whether a single node has used dir.
func HoldsData(fsys vfs.FS, dir string) bool {
	return vfs.Exists(fsys, path.Join(dir, propertiesFile)) && RejectKafkaDir(fsys, dir) == nil
}

// ClusterIDOf returns the cluster ID of a data directory, which may be in use.
func ClusterIDOf(fsys vfs.FS, dir string) (string, error) {
	if _, err := InUse(fsys, dir); err != nil {
		return "", err
	}
	raw, err := vfs.ReadFile(fsys, path.Join(dir, propertiesFile), maxSmallFileBytes)
	if err != nil {
		return "", err
	}
	p, err := decodeProperties(raw)
	return p.clusterID, err
}

// decodeOwnProperties decodes meta.properties and compares its IDs with o.
func decodeOwnProperties(raw []byte, o Options) (properties, error) {
	p, err := decodeProperties(raw)
	switch {
	case errors.Is(err, ErrIncompleteBackup):
		return p, fmt.Errorf("data directory %s cannot be opened: %w", o.Dir, err)
	case err != nil:
		return p, fmt.Errorf("data directory %s %w: %v", o.Dir, ErrUnreadable, err)
	case p.nodeID != o.NodeID:
		return p, &IdentityError{o.Dir, "node.id", strconv.Itoa(int(p.nodeID)), strconv.Itoa(int(o.NodeID))}
	case o.ClusterID != "" && o.ClusterID != p.clusterID:
		return p, &IdentityError{o.Dir, "cluster.id", p.clusterID, o.ClusterID}
	}
	return p, nil
}
