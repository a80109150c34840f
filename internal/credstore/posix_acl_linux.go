package credstore

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	posixACLAttribute = "system.posix_acl_access"
	maxAttributeBytes = 64 << 10 // XATTR_SIZE_MAX
)

// copyPOSIXACL gives temp the ACL of path. If path has none, temp loses the one that its directory has given it.
func copyPOSIXACL(path string, temp *os.File) error {
	isAbsent := func(err error) bool { return errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) }
	acl := make([]byte, maxAttributeBytes)
	size, err := unix.Getxattr(path, posixACLAttribute, acl)
	if err == nil {
		return unix.Fsetxattr(int(temp.Fd()), posixACLAttribute, acl[:size], 0)
	}
	if !isAbsent(err) {
		return err
	}
	if _, err := unix.Fgetxattr(int(temp.Fd()), posixACLAttribute, nil); isAbsent(err) {
		return nil
	}
	return unix.Fremovexattr(int(temp.Fd()), posixACLAttribute)
}
