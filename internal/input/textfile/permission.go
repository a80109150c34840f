package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// RootlessAdvice returns the remedy for a permission error in a rootless container, or "". Its engine
// makes the host's user root, so no other user of the container can write to that user's directories.
func RootlessAdvice(err error) string {
	uidMap, _ := os.ReadFile("/proc/self/uid_map") // only Linux has it
	return rootlessAdvice(err, os.Geteuid(), string(uidMap))
}

func rootlessAdvice(err error, uid int, uidMap string) string {
	// The first range is "inside outside length". A rootless engine maps the host's user to root, alone.
	// With --userns=keep-id or remapped IDs, that range is longer, and root is not the host's user.
	fields := strings.Fields(uidMap)
	isRootless := len(fields) > 3 && fields[0] == "0" && fields[2] == "1"
	if !errors.Is(err, fs.ErrPermission) || uid == 0 || !isRootless {
		return ""
	}
	return fmt.Sprintf("in a rootless container, your files belong to root, not to user ID %d; start the container with --user 0:0", uid)
}
