package textfile

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// remotePath matches the beginning of a URL, of a restic repository, or of user@host:path. Other
// names with a colon, such as backup-10:30, are plausible local names.
var remotePath = regexp.MustCompile(`(?i)^(` +
	`[a-z][\w+.-]*:/` +
	`|(s3|b2|gs|gcs|azure|swift|sftp|rest|rclone):` +
	`|[\w.-]+@[\w.-]+:($|\D)` +
	`)`)

// RejectURL fails if a path that is to be written seems to name another machine. The operating
// system would take s3://bucket/x for a local directory. The error omits what follows the first
// colon, which may include a password.
func RejectURL(path string) error {
	if !remotePath.MatchString(path) {
		return nil
	}
	prefix, _, _ := strings.Cut(path, ":")
	return fmt.Errorf("%q looks like a URL, but must be a local path (begin it with ./ if it is one)", prefix+":...")
}

// RejectNewURL is RejectURL for a path that does not exist. Earlier releases created such
// paths, and what they stored there must stay usable.
func RejectNewURL(path string) error {
	rejected := RejectURL(path)
	if rejected == nil {
		return nil
	}
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	return rejected
}
