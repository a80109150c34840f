//go:build e2e && linux

package teamtools

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	asAdmin  = " --command-config TEAM.properties"
	asViewer = " --command-config TEAM.viewer.properties"
	tofu     = "set -a; . ./TEAM.deploy.env; set +a; tofu "
	noPlan   = tofu + "plan -detailed-exitcode" // exits with 2 unless the plan is empty
)

func TestTwoTeamsFollowTheGuide(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	installTools(t)
	operator := team{t: t, name: "admin", dir: t.TempDir()}
	operator.run(`echo '{version: 2, tenants: [
  {name: shop, namespace: true, self_service: true}, {name: bank, namespace: true, self_service: true}]}' >tenants.yaml
kaasd init --tenants-file tenants.yaml`)
	broker, err := harness.StartBroker(operator.command("exec kaasd start kaasd.yaml --log-disk-reserve 0"))
	harness.Must(t, err)
	t.Cleanup(broker.Kill)

	shop, bank := team{t, "shop", t.TempDir()}, team{t, "bank", t.TempDir()}
	for _, m := range []team{shop, bank} {
		m.run("cp '" + operator.dir + "/TEAM.properties' .")
		m.run("kaasd topic create invoices" + asAdmin)
		m.run("kaasd tenant set TEAM --protected 'invoices,audit-*'" + asAdmin) // as in the tenant guide
		m.declareTopics()
		m.prepareRegistry()
		m.run("echo record-of-TEAM | kaasd topic produce orders" + asAdmin)
		m.run("kaasd topic create topic-of-TEAM" + asAdmin)
	}
	operator.run("kaasd topic list"+asAdmin, `bank\._schemas +1 `, `bank\.orders +3 `, `shop\._schemas +1 `, `shop\.orders +3 `)

	shop.changeTopics()
	bank.run(noPlan)
	shop.browse(bank)
	bank.browse(shop)
}

func (m team) declareTopics() {
	page, err := os.ReadFile(harness.Root() + "/" + guide)
	harness.Must(m.t, err)
	file := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindSubmatch(page)[1]
	harness.Must(m.t, os.WriteFile(m.dir+"/main.tf", file, 0o600))
	m.run(m.steps("tofu apply"), `Resources: 1 added`, `No changes`)
	m.run(noPlan)
	m.run("kaasd topic describe orders"+asAdmin, `retention\.ms +86400000`)
	m.run(m.steps("--protected"))
}

func (m team) prepareRegistry() {
	m.run(m.steps("topic create _schemas"))
	const asRegistry = " --command-config TEAM.registry.env"
	m.run("kaasd topic describe _schemas"+asRegistry, `cleanup\.policy +compact`)
	for _, topic := range []string{"_schemas", "orders", "invoices"} {
		m.expectFailure("kaasd topic delete --yes "+topic+asRegistry, "protected")
	}
}

// changeTopics checks what the guide says about later edits.
func (m team) changeTopics() {
	setPartitions := func(n string) { m.run(`sed -i -E 's/(partitions +=).*/\1 ` + n + `/' main.tf`) }
	m.run("kaasd tenant describe"+asAdmin, `protected +.*invoices`)
	setPartitions("2")
	m.expectFailure(tofu+"apply -auto-approve", "policy")
	setPartitions("4")
	m.run(tofu+"apply -auto-approve", `0 added, 1 changed, 0 destroyed`)
	m.expectFailure(tofu+"destroy -auto-approve", "policy")
	m.run("rm terraform.tfstate")
	m.run(tofu + "import kafka_topic.orders orders")
	m.run(noPlan)
}

func (m team) browse(other team) {
	m.run(m.steps("user add shop.viewer"))
	m.run(m.steps(">client.ini"))
	m.expectFailure("echo x | kaasd topic produce orders"+asViewer, "CLUSTER_AUTHORIZATION_FAILED") // for a producer ID
	m.expectFailure("kaasd topic create more"+asViewer, "TOPIC_AUTHORIZATION_FAILED")
	m.expectFailure("kaasd topic delete --yes topic-of-TEAM"+asViewer, "TOPIC_AUTHORIZATION_FAILED")

	// kafbat UI makes the same call of Java's admin client.
	quorum := harness.RunTool(m.t, "MetadataQuorumCommand", "--bootstrap-server", "localhost:9092",
		"--command-config", m.dir+"/"+m.name+".viewer.properties", "describe", "--status")
	if !regexp.MustCompile(`(?s)LeaderId: +1\n.*HighWatermark: +-1\n`).MatchString(quorum) {
		m.t.Errorf("%s: got the quorum\n%s\nwant leader 1 and no offset", m.name, quorum)
	}

	admin, consumer, _ := strings.Cut(strings.TrimSpace(m.steps("kaskade admin")), "\n")
	for line, want := range map[string]string{admin: "topic-of-", consumer: "record-of-"} {
		console := m.openConsole(line)
		harness.Must(m.t, console.WaitForOutput(want+m.name))
		console.Kill()
		if strings.Contains(console.Output(), other.name) {
			m.t.Errorf("%s: %s shows the name %s:\n%s", m.name, line, other.name, console.Output())
		}
	}

	following := m.openConsole(strings.Replace(consumer, " --earliest", "", 1))
	harness.Must(m.t, following.WaitUntil(func() bool {
		m.run("echo live-of-TEAM | kaasd topic produce orders" + asAdmin)
		return strings.Contains(following.Output(), "live-of-"+m.name)
	}))
	following.Kill()
}
