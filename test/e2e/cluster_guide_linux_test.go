//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// onMachine runs a command as "on ID COMMAND...": in that machine's network, and with its hosts file
// in a mount namespace of its own.
const onMachine = `#!/bin/sh -e
id=$1
shift
exec $(cat "$MACHINES/launcher-$id") unshare --mount --propagation private \
  sh -ec 'mount --bind "$0" /etc/hosts; exec "$@"' "$MACHINES/hosts-$id" "$@"
`

// asUser runs kaasd as an ordinary user.
const asUser = `#!/bin/sh
exec setpriv --reuid=65534 --regid=65534 --clear-groups "$MACHINES/kaasd" "$@"
`

// brokerOnMachine copies the four files that the guide names to the same path on a broker's machine.
const brokerOnMachine = `broker() {
  local id=$1 disk=$MACHINES/disk-$1
  shift
  if [ "$id" = 1 ]; then exec "$BINARY" "$@"; fi
  install -d -o 65534 "$disk"
  cp -p kaasd.yaml tenants.yaml credentials.json s3-credentials "$disk"
  exec "$MACHINES/on" "$id" sh -ec 'mount --bind "$0" "$PWD"; cd "$PWD"; exec "$@"' "$disk" "$BINARY" "$@"
}
`

// TestClusterGuideOnDebian runs the walk with its printed addresses and as an ordinary user, on three
// machines that each resolve their own name to 127.0.1.1.
func TestClusterGuideOnDebian(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	machines, err := os.MkdirTemp("", "machines") // others cannot enter t.TempDir; the sandbox removes this
	harness.Must(t, err)
	harness.Must(t, os.Chmod(machines, 0o755))
	write := func(name, text string) {
		harness.Must(t, os.WriteFile(filepath.Join(machines, name), []byte(text), 0o755))
	}
	write("on", onMachine)
	write("as-user", asUser)
	harness.Run(t, harness.Command("install", harness.Binary(t), machines+"/kaasd"))

	network := harness.NewNetwork(t)
	hosts := "127.0.0.1 localhost\n"
	var ips, brokers []string
	for id := 1; id <= 3; id++ {
		ip, launcher := network.AddMachine(fmt.Sprint("broker-", id))
		write(fmt.Sprint("launcher-", id), strings.Join(launcher, " "))
		hosts += fmt.Sprintf("%s broker-%d.example\n", ip, id)
		ips = append(ips, ip)
		brokers = append(brokers, fmt.Sprintf("broker-%d.example:9092", id))
	}
	for i, ip := range ips {
		write(fmt.Sprint("hosts-", i+1), strings.Replace(hosts, ip+" ", "127.0.1.1 ", 1))
	}

	dir := machines + "/disk-1"
	harness.Must(t, os.Mkdir(dir, 0o755))
	walk := walkScript(t, dir, network.RunEtcd(1), network.RunMinIO())
	harness.Run(t, harness.Command("chown", "-R", "65534", dir))
	runOn := func(id, script string) string {
		cmd := harness.Command(machines+"/on", id, "bash", "-c", script)
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "MACHINES="+machines, "BINARY="+machines+"/as-user", "XDG_CONFIG_HOME="+dir)
		return harness.Run(t, cmd)
	}
	// The second machine must reach the first one too.
	const fromSecond = `"$MACHINES/on" 2 "$BINARY" topic describe orders --bootstrap-server broker-1.example:9092 --command-config shop.properties` + "\n"
	walk = strings.Replace(walk, "echo hello", fromSecond+"echo hello", 1)
	checkWalk(t, runOn("1", brokerOnMachine+walk), brokers)

	const warning = "broker-1.example resolves only to the loopback address 127.0.1.1"
	if logs := runOn("1", "cat broker-[123].log"); strings.Contains(logs, "loopback address") {
		t.Errorf("the guide's brokers warn:\n%s", logs)
	}
	log := runOn("1", `"$BINARY" start --data-dir=:memory: --listeners PLAINTEXT://broker-1.example:9092 >single.log 2>&1 &
		until grep -q 'kaasd ready' single.log || [ $SECONDS -gt 60 ]; do sleep 0.2; done
		kill $!; wait; cat single.log`)
	if !strings.Contains(log, warning) {
		t.Errorf("a single node that listens on its name did not log %q:\n%s", warning, log)
	}
}
