package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"strconv"

	"kaasd/internal/storage/segment/wal"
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

// NoPropertiesError reports logs beside a meta.properties that is missing or blank.
type NoPropertiesError struct {
	Dir     string
	Segment string // the path of one that the directory has
}

// Error names the remedies.
func (e *NoPropertiesError) Error() string {
	return fmt.Sprintf("%s is missing or empty, but the directory has logs (restore that file, or write a new one with: kaasd storage mark-restored %s)",
		path.Join(e.Dir, propertiesFile), e.Dir)
}

// readPropertiesFile returns the content of meta.properties, or nil if no broker has finished its first
// startup on dir. Only that file says whether writes were lost, so logs without it are an error.
func readPropertiesFile(fsys vfs.FS, dir string) ([]byte, error) {
	raw, err := vfs.SalvageFile(fsys, path.Join(dir, propertiesFile), maxSmallFileBytes)
	if err != nil && !isNotExist(err) {
		return nil, fmt.Errorf("read %s: %w", propertiesFile, err)
	}
	if len(bytes.Trim(raw, "\x00 \r\n")) > 0 {
		return raw, nil
	}
	for _, segment := range FirstSegments(fsys, dir) {
		return nil, &NoPropertiesError{dir, segment}
	}
	if name, ok := wal.AnyFile(fsys, walDir(dir)); ok { // it may have the only records
		return nil, &NoPropertiesError{dir, name}
	}
	return nil, nil
}

// CheckProperties makes the checks of meta.properties that Open makes. It only reads, and
// accepts a file that it cannot read.
func CheckProperties(o Options) error {
	raw, err := readPropertiesFile(o.FS, o.Dir)
	if _, lost := errors.AsType[*NoPropertiesError](err); lost {
		return err
	}
	if raw == nil {
		return nil
	}
	_, err = decodeOwnProperties(raw, o)
	return err
}

// HoldsData reports whether a single node has used dir.
func HoldsData(fsys vfs.FS, dir string) bool {
	_, err := readPropertiesFile(fsys, dir)
	_, lost := errors.AsType[*NoPropertiesError](err)
	return (lost || vfs.Exists(fsys, path.Join(dir, propertiesFile))) && RejectKafkaDir(fsys, dir) == nil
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
	case p.guessedIDs:
		p.guessedIDs, p.nodeID, p.clusterID = false, o.NodeID, cmp.Or(o.ClusterID, p.clusterID)
	case p.nodeID != o.NodeID:
		return p, &IdentityError{o.Dir, "node.id", strconv.Itoa(int(p.nodeID)), strconv.Itoa(int(o.NodeID))}
	case o.ClusterID != "" && o.ClusterID != p.clusterID:
		return p, &IdentityError{o.Dir, "cluster.id", p.clusterID, o.ClusterID}
	}
	return p, nil
}
