//go:build e2e && linux

package docker

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"kaasd/test/harness"
)

const (
	storeAddress      = bridgeAddress + ":9000"
	createCertificate = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kaasd -keyout tls.key -out tls.crt " +
		"-addext subjectAltName=IP:" + bridgeAddress + "; cp tls.crt ca.crt"
)

var teamNames = []string{"shop", "bank"}

// mountEmpty hides a directory of the host from the sandbox, so that the guides' commands can write to it.
func mountEmpty(t *testing.T, dir string) {
	harness.Must(t, syscall.Mount(t.TempDir(), dir, "", syscall.MS_BIND, ""))
	t.Cleanup(func() { harness.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

func (c *checkout) awaitBroker() { c.await("", "curl -fsS localhost:9404/readyz") }

// createOrders fetches each team's client file, and creates its topic.
func (c *checkout) createOrders() {
	c.awaitBroker()
	for _, team := range teamNames {
		c.run("docker compose cp kaasd:/srv/kaasd/" + team + ".properties .")
		c.await("tenant "+team, "kaasd tenant describe "+team+" --command-config "+team+".properties")
		c.run("kaasd topic create orders --partitions 3 --command-config " + team + ".properties")
	}
}

// produceOrders writes numbered records for each team, with its client file of that extension.
func (c *checkout) produceOrders(extension string, first, last int) {
	for _, team := range teamNames {
		c.run(fmt.Sprintf("seq -f %s-%%04g %d %d | kaasd topic produce orders --command-config %[1]s.%[4]s",
			team, first, last, extension))
	}
}

func (c *checkout) expectOrders(extension string, last int) {
	c.t.Helper()
	c.awaitBroker()
	for _, team := range teamNames {
		c.run("kaasd topic consume orders --command-config " + team + "." + extension + " >records")
		equal(c.t, "records of "+team, c.run("sort records"), c.run(fmt.Sprintf("seq -f %s-%%04g %d", team, last)))
	}
}

// awaitScrapes waits until each Prometheus has scraped its target anew. It returns commands that
// succeed while those samples are stored.
func (c *checkout) awaitScrapes() (queries string) {
	for _, port := range []string{"9090", "9091"} {
		query := fmt.Sprintf("curl -fsS localhost:%s/api/v1/query --data-urlencode 'query=up and timestamp(up) > %d'",
			port, time.Now().Unix())
		c.await(`,"1"]`, query)
		queries += fmt.Sprintf("%s -d time=%d | grep -F ',\"1\"]'\n", query, time.Now().Unix()+1)
		expect(c.t, c.run("curl -fsS localhost:"+port+"/api/v1/status/runtimeinfo"), `"storageRetention":"62d"`)
	}
	return queries
}

func testComposeLifetime(t *testing.T, e *engine) {
	mountEmpty(t, "/mnt")
	c := newCheckout(t)
	c.removeProjectAfter()
	c.run(documented(t, "export COMPOSE_FILE="))
	c.run(steps(t, "docs/install.md", "export COMPOSE_FILE="))
	c.createOrders()
	c.produceOrders("properties", 1, 100)

	c.run(createCertificate)
	for _, team := range teamNames {
		c.run(strings.ReplaceAll(steps(t, "docs/security.md", "teams-tls.yaml"), "shop", team))
		expect(t, c.run("cat "+team+".tls.properties"), "SASL_SSL", bridgeAddress+":9094")
	}
	c.awaitBroker()
	c.produceOrders("tls.properties", 101, 200)
	earlySamples := c.awaitScrapes()

	harness.Must(t, e.dockerd.Stop())
	c.expectFailure("connect", scrape)
	e.start()
	c.expectOrders("tls.properties", 200)
	c.awaitScrapes()
	c.run("docker compose down; docker compose up -d")
	c.await("", earlySamples)

	c.awaitBroker()
	c.run(steps(t, "docs/backup.md", "compose.sh save"))
	restore := steps(t, "docs/backup.md", "compose.sh restore")
	c.expectFailure("is not empty", restore)
	c.loseMachine()
	c.run(restore)
	c.expectOrders("properties", 200)
	c.produceOrders("tls.properties", 201, 300)
	c.expectOrders("tls.properties", 300)
	expect(t, c.run("kaasd topic list --command-config admin.properties"), "shop.orders", "bank.orders")
	c.awaitScrapes()

	c.backUpWithRestic()
	c.loseMachine()
	c.run("cd /mnt/backups/monday; rm -r data; restic restore latest --target data; chown 65532 data")
	c.run(restore)
	c.expectOrders("tls.properties", 300)

	// init can still add a team, and says why it cannot read a file that root has copied in.
	// An admin with a password from the Kafka API keeps it.
	c.run("kaasd user add crm --generate --client-properties crm.properties --command-config admin.properties")
	c.run("printf '  - {name: %s, namespace: true}\\n' ads crm >>deploy/compose/teams/tenants.yaml")
	if got := c.run("docker compose run --rm init"); !strings.Contains(got, "ads.properties") || strings.Contains(got, "crm.properties") {
		t.Errorf("got %q, want a login only for ads", got)
	}
	c.run("docker compose cp kaasd:/srv/kaasd/kaasd.yaml .; docker compose cp kaasd.yaml kaasd:/srv/kaasd/")
	c.expectFailure("must be readable by user ID 65532", "docker compose run --rm init")
}

// backUpWithRestic runs the hourly script twice on the host.
func (c *checkout) backUpWithRestic() {
	c.run("export RESTIC_REPOSITORY=/mnt/restic RESTIC_CACHE_DIR=/mnt/cache RESTIC_PASSWORD=test\nrestic init")
	var prepare string // the indented commands in the script's header
	for line := range strings.Lines(harness.RepositoryFile(c.t, "deploy/backup/compose.sh")) {
		if command, ok := strings.CutPrefix(line, "#   "); ok {
			prepare += strings.ReplaceAll(command, "/usr/local/bin", c.dir)
		}
	}
	for range 2 {
		output := run(c.t, "sh", c.args(prepare+"deploy/backup/restic.sh")...)
		expect(c.t, output, "from the running broker", "marked as uploaded")
	}
}

func testComposeWithBucket(t *testing.T) {
	c := newCheckout(t)
	loadServiceImages(t, "deploy/compose/cluster.yaml") // for etcd
	c.run("mkdir -p store/kaasd")
	minio := harness.Command(harness.Cache("minio/bin/minio"), "server", "--address", storeAddress, c.dir+"/store")
	minio.Env = []string{
		"HOME=" + c.dir, "MINIO_ROOT_USER=kaasd", "MINIO_ROOT_PASSWORD=local-demo-only",
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
	}
	startDaemon(t, minio, "API:")
	c.await("", "curl -fsS --noproxy '*' "+storeAddress+"/minio/health/cluster")
	c.run("cp deploy/compose/cluster-s3-credentials credentials")

	start := strings.SplitAfterN(steps(t, "docs/cluster.md", "teams-bucket.yaml"), "\n", 5)
	prepare := strings.Join(start[:4], "")
	c.run(prepare)
	c.removeProjectAfter()
	c.run(start[4])
	c.createOrders()
	c.produceOrders("properties", 1, 100)

	c.loseMachine()
	c.run(prepare + steps(t, "docs/cluster.md", "kaasd cluster recover"))
	c.expectOrders("properties", 100)
	c.produceOrders("properties", 101, 200)
	c.expectOrders("properties", 200)

	// The bucket's key is one more file that must not be mounted alone.
	c.run("docker compose stop kaasd")
	removeAfter(t, "alone")
	c.run(`docker compose run -d --name alone --service-ports -v "$PWD/credentials:/etc/kaasd/s3/credentials" kaasd`)
	c.awaitBroker()
	c.run("sed -i '' credentials")
	c.await("credentials is mounted alone, and was replaced", "docker logs alone")
	c.produceOrders("properties", 201, 300)
	c.expectOrders("properties", 300)
}

// testPackageLifetime continues on a machine whose team shop has written the record "first".
func testPackageLifetime(t *testing.T) {
	dir := t.TempDir()
	run(t, "sh", "-ec", `cp deploy/backup/package.sh "$0"; cd "$0"; `+createCertificate, dir)
	docker(t, "cp", dir+"/.", machine+":/mnt")
	shell(t, "cd /mnt\n"+steps(t, "docs/security.md", "sudo systemctl restart kaasd"))
	const login = " --command-config /mnt/shop.tls.properties"
	shell(t, "echo second | kaasd topic produce orders"+login)
	expect(t, shell(t, documented(t, "sudo kaasd init ")+" --keep-existing"), "kept /etc/kaasd/kaasd.yaml")
	shell(t, "/mnt/package.sh save /mnt/backups/monday")
	docker(t, "cp", machine+":/mnt/.", dir)
	docker(t, "rm", "-f", machine)

	boot(t)
	shell(t, "useradd --system other") // takes the ID that kaasd had
	installDeb(t, "new")
	docker(t, "cp", dir+"/.", machine+":/mnt")
	shell(t, "/mnt/package.sh restore /mnt/backups/monday")
	shell(t, "echo third | kaasd topic produce orders"+login)
	equal(t, "records", shell(t, "kaasd topic consume orders 2>/dev/null"+login), "first\nsecond\nthird")
}
