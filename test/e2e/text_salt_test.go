//go:build e2e

package e2e

import (
	"testing"

	"kaasd/test/harness"
)

// kafka-ts decodes a salt as UTF-8. It must log in with each password that kaasd's commands store.
func TestKafkaTSLogsInWithStoredPasswords(t *testing.T) {
	t.Parallel()
	script := "root='" + harness.Root() + "' cache='" + harness.Cache() + "'\n" +
		"client() { " + matrixCommands(t)["kafka-ts"] + ` "$@"; }
echo '{version: 2, tenants: [{name: shop, namespace: true}]}' >tenants.yaml
kaasd init --tenants-file tenants.yaml
kaasd user add shop.file --generate --client-format java --client-address SASL_PLAINTEXT://localhost:9092 --file credentials.json
kaasd start kaasd.yaml
kaasd user add shop.api --generate --client-format java --command-config shop.properties
kaasd topic create orders --command-config shop.properties
for user in shop shop.file shop.api; do
  export CLIENT_PASSWORD=$(sed -n 's/.*password="\([^"]*\)".*/\1/p' $user.properties)
  echo "$user $(client produce --bootstrap-server localhost:9092 --topic orders --records 1 --user $user --mechanism SCRAM-SHA-512)"
done
`
	runGuide(t, script, `(?m)^shop produced 1 `, `(?m)^shop\.file produced 1 `, `(?m)^shop\.api produced 1 `)
}
