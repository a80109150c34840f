package credstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// grantRead does what "setfacl -m u:UID:r" does to a file with the mode 0600.
func grantRead(t *testing.T, path, attribute string) {
	const owner, namedUser, group, mask, other, noID = 1, 2, 4, 16, 32, 1<<32 - 1
	acl := binary.LittleEndian.AppendUint32(nil, 2)
	acl, _ = binary.Append(acl, binary.LittleEndian, []struct {
		Tag, Permissions uint16
		ID               uint32
	}{{owner, 6, noID}, {namedUser, 4, uint32(os.Getuid())}, {group, 0, noID}, {mask, 4, noID}, {other, 0, noID}})
	err := unix.Setxattr(path, attribute, acl, 0)
	if errors.Is(err, unix.ENOTSUP) {
		t.Skip("the file system has no POSIX ACLs")
	}
	if err != nil {
		t.Fatal(err)
	}
}

func posixACLOf(t *testing.T, path string) []byte {
	acl := make([]byte, 1024)
	size, err := unix.Getxattr(path, posixACLAttribute, acl)
	if err != nil && !errors.Is(err, unix.ENODATA) {
		t.Fatal(err)
	}
	return acl[:max(size, 0)]
}

func TestEditKeepsThePOSIXACL(t *testing.T) {
	for name, prepare := range map[string]func(path string){
		"with an ACL": func(path string) { grantRead(t, path, posixACLAttribute) },
		"without one, in a directory with a default": func(path string) {
			grantRead(t, filepath.Dir(path), "system.posix_acl_default")
		},
	} {
		path := file(t)
		write(t, path, user(""))
		prepare(path)
		want := posixACLOf(t, path)
		err := Edit(path, false, func(d *Document) error {
			return d.Set("a", Change{Quotas: map[string]float64{"request_percentage": 5}})
		})
		if err != nil || !strings.Contains(read(t, path), "requestPercentage") {
			t.Fatalf("%s: got %v, want an edit", name, err)
		}
		if got := posixACLOf(t, path); !bytes.Equal(got, want) {
			t.Errorf("%s: got the ACL %x, want %x", name, got, want)
		}
	}
}
