//go:build e2e && linux

package docker

import (
	"net/url"
	"os"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// teams is a copy of deploy/compose/teams.yaml and its files, which the test can edit.
type teams struct {
	t       *testing.T
	dir     string
	compose project
}

// documented runs a command of the installation guide in the copy.
func (s teams) documented(prefix string) {
	s.t.Helper()
	run(s.t, "sh", "-ec", `cd "$0"; `+documented(s.t, "export COMPOSE_FILE=")+"; "+documented(s.t, prefix), s.dir)
}

// kaasd returns the arguments of docker that run a command with a generated login.
func (s teams) kaasd(login, command string) []string {
	return strings.Fields("exec " + s.compose("ps", "-q", "kaasd") + " kaasd " + command + " --command-config " + login + ".properties")
}

func (s teams) as(login, command string) string {
	s.t.Helper()
	return docker(s.t, s.kaasd(login, command)...)
}

// setTenants replaces the file as an editor does.
func (s teams) setTenants(text string) {
	path := s.dir + "/deploy/compose/teams/tenants.yaml"
	write(s.t, path+".new", text)
	harness.Must(s.t, os.Rename(path+".new", path))
}

func TestDockerTeams(t *testing.T) {
	e := enterWithEngine(t)
	if e == nil {
		return
	}
	run(t, "make", "image")
	loadServiceImages(t, "deploy/compose/teams.yaml")
	t.Run("README", testREADME)
	t.Run("own directory", testUsersInOwnDirectory)
	t.Run("own directory restored", testRestoreOfContainer)
	t.Run("file mounted alone", testFileMountedAlone)
	t.Run("tenant file", testTenantFile)
	t.Run("lifetime", func(t *testing.T) { testComposeLifetime(t, e) })
	t.Run("bucket", testComposeWithBucket)
}

func testTenantFile(t *testing.T) {
	dir := t.TempDir()
	run(t, "cp", "-r", "deploy", dir)
	s := teams{t, dir, newProject(t, dir+"/deploy/compose/teams.yaml")}
	s.compose.up(t, "kaasd")
	for _, team := range []string{"shop", "bank"} {
		s.as(team, "topic create orders")
	}
	expect(t, s.as("admin", "topic list"), "shop.orders", "bank.orders")
	await(t, `,"1"]`, "curl", "-fsS", "http://localhost:9090/api/v1/query?query=kaasd_ready")

	tenants := strings.Replace(run(t, "cat", "deploy/compose/teams/tenants.yaml"), "20MiB", "50KiB", 1) + "\n"
	s.throttleByEdit(tenants)

	// The login was copied before the restart, so it also shows that passwords stay.
	s.documented("docker compose cp ")
	kafkaConfigs := func(args ...string) string {
		return harness.Run(t, harness.Tool("ConfigCommand", append(args, "--bootstrap-server", localBroker,
			"--command-config", dir+"/admin.properties", "--entity-type", "brokers", "--entity-default")...))
	}
	kafkaConfigs("--alter", "--add-config", "kaasd.tenant.shop.produce=3MiB")
	s.compose.down(t, "kaasd")
	s.compose.up(t, "kaasd")
	expect(t, kafkaConfigs("--describe"), "kaasd.tenant.shop.produce=3MiB")
	expect(t, run(t, "kcat", "-F", dir+"/shop.conf", "-C", "-t", "orders", "-c", "1", "-f", "%S bytes"), "50000 bytes")

	s.keepTenantsOfBadFiles()

	s.setTenants(tenants + "  - {name: ads, namespace: true}\n")
	s.documented("docker compose run ")
	await(t, "tenant ads", "docker", s.kaasd("ads", "tenant describe ads")...)
	expect(t, s.as("shop", "tenant export"), "produce: 3MiB")
}

func (s teams) throttleByEdit(tenants string) {
	t := s.t
	s.documented("(umask 077; docker compose exec ")
	producer, err := harness.Start(harness.Command(harness.Cache("venv/bin/python"),
		harness.Root()+"/test/e2e/docker/testdata/checkout.py", s.dir+"/shop.conf"))
	harness.Must(t, err)
	defer producer.Kill()
	harness.Must(t, producer.WaitUntil(func() bool { return strings.Count(producer.Output(), "delivered") >= 30 }))
	if strings.Contains(producer.Output(), "throttled") {
		t.Error("the producer is throttled below its limit")
	}
	broker := s.compose("ps", "-q", "kaasd")
	started := inspect(t, broker, ".State.StartedAt")

	s.setTenants(tenants)
	harness.Must(t, producer.WaitForOutput("throttled"))
	const query = "http://localhost:9091/api/v1/query?query="
	const alert = `ALERTS{alertname="KaasdTeamApplicationThrottled",alertstate="firing",tenant="shop"}`
	await(t, `"application":"checkout-*"`, "curl", "-fsS", query+url.QueryEscape(alert))
	if all := run(t, "curl", "-fsS", query+url.QueryEscape(`{job="kaasd-team"}`)); strings.Contains(all, "bank") {
		t.Errorf("the shop's Prometheus knows the other team: %s", all)
	}
	equal(t, "start of the broker", inspect(t, broker, ".State.StartedAt"), started)
	if strings.Contains(producer.Output(), "failed") {
		t.Errorf("the producer lost records:\n%s", producer.Tail())
	}
}

func (s teams) keepTenantsOfBadFiles() {
	t := s.t
	want := s.as("admin", "tenant export")
	expect(t, want, "name: shop", "name: bank")
	for text, reason := range map[string]string{"tenants: [{name: shop, prodcue: 1MiB}]": "prodcue", "": "empty"} {
		s.setTenants(text)
		await(t, reason, "docker", s.kaasd("admin", "tenant list")...)
		equal(t, "tenants", s.as("admin", "tenant export"), want)
		for _, team := range []string{"shop", "bank"} {
			expect(t, s.as(team, "topic list"), "orders")
		}
	}
}

func testInitInImage(t *testing.T) {
	removeAfter(t, "shared")
	run(t, "sh", "-c", documented(t, "docker run --rm -v kaasd-shared:"))
	run(t, "sh", "-c", documented(t, "docker run -d --name shared "))
	awaitReady(t, "shared")
	dir := t.TempDir()
	run(t, "sh", "-ec", `cd "$0"; `+documented(t, "(umask 077; docker exec shared "), dir)
	docker(t, "run", "--rm", "--network=host", "--user=0", "-v", dir+":/login:ro", "kaasd:latest",
		"topic", "create", "orders", "--command-config=/login/shop.properties")
	expect(t, docker(t, "exec", "shared", "kaasd", "topic", "list", "--command-config=admin.properties"), "shop.orders")
}

func testInitBesidePackage(t *testing.T) {
	boot(t)
	installDeb(t, "new")
	shipped := shell(t, "cat "+settings)
	docker(t, "cp", "deploy/compose/teams/tenants.yaml", machine+":/etc/kaasd/")
	shell(t, documented(t, "sudo kaasd init "))
	equal(t, "the package's settings", shell(t, "cat "+settings), shipped)
	shell(t, documented(t, "sudo mv ")+"; "+documented(t, "sudo systemctl restart "))
	equal(t, "modes", shell(t, "cd /etc/kaasd; stat -c '%a %G' credentials.json shop.properties"), "640 kaasd\n600 root")
	shell(t, "kaasd topic create orders --command-config /etc/kaasd/shop.properties")
	shell(t, "echo first | kaasd topic produce orders --command-config /etc/kaasd/shop.properties")
	expect(t, shell(t, "ls /var/lib/kaasd"), "shop.orders-0")
	testPackageLifetime(t)
}
