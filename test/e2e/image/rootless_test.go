//go:build e2e && linux

package image

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// asOrdinaryUser runs $0/session.sh as a user that exists only in its own mount namespace. It has its
// own loopback, and its processes end with it.
const asOrdinaryUser = `cd "$0"
{ cat /etc/passwd; echo "tester:x:4242:4242::$0:/bin/sh"; } >passwd
echo tester:300000:65536 >subids
mount --bind passwd /etc/passwd
mount --bind subids /etc/subuid
mount --bind subids /etc/subgid
mount -t tmpfs tmpfs /dev/shm
busybox ip link set lo up
chown -R 4242:4242 .
setpriv --reuid 4242 --regid 4242 --clear-groups env -i HOME="$0" XDG_RUNTIME_DIR="$0/run" TMPDIR="$0/run" \
  PATH="$0/bin:/usr/bin:/usr/sbin" sh -ex session.sh`

// A network of its own would need /dev/net/tun, which an ordinary user may not have.
const rootlessConf = `[containers]
netns = "host"
default_ulimits = []
[engine]
cgroup_manager = "cgroupfs"
runtime = "runc"
events_logger = "file"
`

// testRootless follows the guides with rootless Podman.
func testRootless(t *testing.T) {
	soak.Only(t)
	if os.Getenv(unprivileged) != "" {
		t.Skip("another user needs root")
	}
	home, err := os.MkdirTemp("", "rootless") // the parent of t.TempDir is closed to other users
	harness.Must(t, err)
	defer os.RemoveAll(home)
	harness.Must(t, os.Mkdir(home+"/run", 0o700))
	run(t, "podman", "save", "-q", "-o", home+"/image.tar", plain)
	write(t, home+"/.config/containers/containers.conf", rootlessConf)
	write(t, home+"/.config/containers/storage.conf", "[storage]\ndriver = 'vfs'\n")
	write(t, home+"/bin/docker", "#!/bin/sh\nexec podman \"$@\"\n")

	container := harness.ShellBlock(t, "docs/install.md", `"$PWD/users:/users"`)
	rootless := strings.Replace(container, `--user "$(id -u):$(id -g)"`, "--user 0:0", 1)
	start, _, _ := strings.Cut(rootless, "docker exec")
	write(t, home+"/container.sh", container)
	write(t, home+"/backup.sh", harness.RepositoryFile(t, "deploy/backup/container.sh"))
	write(t, home+"/session.sh", fmt.Sprintf(`podman load -q -i image.tar
podman tag %[1]s kaasd:latest
podman info --format 'rootless={{.Host.Security.Rootless}}'
if sh -e container.sh; then exit 1; fi
docker rm -f -t 0 kaasd; docker volume rm kaasd-records

%[2]s
docker exec kaasd kaasd perf produce --topic orders --bytes 1MiB --command-config alice.properties
orders() { docker exec kaasd kaasd topic consume orders --command-config alice.properties >records; sort records | cksum; }
before=$(orders)
test -s records
podman unshare sh backup.sh save "$PWD/monday"
docker rm -f -t 0 kaasd; docker volume rm kaasd-records; rm -r users
podman unshare sh backup.sh restore "$PWD/monday"
%[3]s
until docker exec kaasd kaasd health; do sleep 0.1; done
test "$(orders)" = "$before"
docker rm -f -t 0 kaasd

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kaasd -keyout tls.key -out tls.crt 2>/dev/null
cp tls.crt ca.crt
%[4]s
mkdir data
podman unshare chown 65532 data
docker run -d --name tls -v "$PWD/deploy/compose/tls:/tls:ro,z" -v "$PWD/data:/var/lib/kaasd:z" kaasd:latest \
  start --listeners SSL://:9094 --tls-cert-file /tls/tls.crt --tls-key-file /tls/tls.key
until docker exec tls kaasd health; do docker top tls >/dev/null; sleep 0.1; done
docker rm -f -t 0 tls
`, plain, rootless, start, harness.ShellBlock(t, "docs/install.md", "podman unshare install")))

	output, err := exec.Command("unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
		"timeout", "600", "sh", "-ec", asOrdinaryUser, home).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	t.Logf("%s", output)
	expect(t, string(output), "rootless=true", "start the container with --user 0:0", "added alice", "backup complete")
}
