//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// walkPrelude runs each broker in the background, with the function "broker ID ARGS" of a test.
const walkPrelude = `set -euo pipefail
trap 'status=$?; kill -KILL $(jobs -pr) 2>/dev/null || :; wait; [ $status = 0 ] || tail -n 20 broker-*.log' EXIT
kaasd() {
  if [ "$1" != start ]; then "$BINARY" "$@"; return; fi
  broker "$4" "$@" >"broker-$4.log" 2>&1 &
  first=${first:-$!}
}
await() { local end=$((SECONDS + 120)); until "$@" >/dev/null 2>&1; do [ $SECONDS -lt $end ]; sleep 0.2; done; }
ready() { grep -q 'kaasd ready' broker-1.log && grep -q 'kaasd ready' broker-2.log && grep -q 'kaasd ready' broker-3.log; }
`

// brokerOnLoopback listens where the broker advertises, with the disk and the HTTP port of its own machine.
const brokerOnLoopback = `broker() {
  local id=$1 http=
  shift
  if [ "$id" = 1 ]; then http=$KAASD_HTTP_LISTEN; fi
  exec "$BINARY" "$@" --listeners "$6" --cluster-listen "$8" --data-dir "cache-$id" --http-listen="$http"
}
`

// TestClusterGuide runs the walk from init to three brokers, on loopback ports instead of machines.
func TestClusterGuide(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	script := walkScript(t, dir, harness.RunEtcd(t, 1), harness.RunMinIO(t))
	var places, brokers []string
	for id := 1; id <= 3; id++ {
		host, address := fmt.Sprintf("broker-%d.example", id), harness.FreeAddress()
		places = append(places, host+":9092", address, host+":9095", harness.FreeAddress())
		brokers = append(brokers, address)
	}
	cmd := harness.Command("bash", "-c", brokerOnLoopback+strings.NewReplacer(places...).Replace(script))
	cmd.Dir = dir
	cmd.Env = append(cmd.Env, "BINARY="+harness.Binary(t), "XDG_CONFIG_HOME="+t.TempDir(), "KAASD_HTTP_LISTEN="+harness.FreeAddress())
	checkWalk(t, harness.Run(t, cmd), brokers)
}

// walkScript returns the guide's commands for two stores, and puts the bucket's credentials into dir.
func walkScript(t *testing.T, dir string, etcd *harness.Etcd, store *harness.MinIO) string {
	credentials, err := os.ReadFile(store.CredentialsFile)
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(filepath.Join(dir, "s3-credentials"), credentials, 0o600))

	stopFirst := `kill "$first"; wait "$first"`
	if soak.On { // the others must take over from its WAL
		stopFirst = `kill -KILL "$first"`
	}
	// What the text between the blocks asks for, by a word of the next block.
	before := map[string]string{
		"profile convert": "await ready",
		"topic create":    "await kaasd tenant describe shop --command-config shop.properties",
		"topic consume":   stopFirst,
	}
	script := walkPrelude
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(readGuide(t, "cluster#Setup"), -1) {
		for word, step := range before {
			if strings.Contains(block[1], word) {
				script += step + "\n"
			}
		}
		script += block[1]
	}
	script += "kaasd topic list --command-config shop.properties\nkaasd tenant describe shop --command-config admin.properties\n" +
		"grep -H ^bootstrap ./*.properties\n"

	script = regexp.MustCompile(`https://etcd-1\S*`).ReplaceAllString(script, strings.Join(etcd.Endpoints(), ","))
	return strings.NewReplacer("https://s3.example", store.URL(), "bucket: kaasd", "bucket: "+store.Bucket).Replace(script)
}

func checkWalk(t *testing.T, out string, brokers []string) {
	want := []string{`(?s)(\n\d +live.*){3}`, `(?m)^hello$`, `(?m)^orders +6 `, `tenant shop, on 2 brokers`}
	for _, user := range []string{"admin", "shop", "shop.app"} {
		want = append(want, regexp.QuoteMeta(user+".properties:bootstrap.servers="+strings.Join(brokers, ",")+"\n"))
	}
	for _, pattern := range want {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("no match for %s in:\n%s", pattern, out)
		}
	}
}
