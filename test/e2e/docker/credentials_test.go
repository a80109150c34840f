//go:build e2e && linux

package docker

import (
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
)

const scrape = "curl -fsS localhost:9404/metrics"

func containerWithUsers(t *testing.T) string {
	t.Helper()
	return harness.ShellBlock(t, "docs/install.md", `"$PWD/users:/users"`)
}

// testREADME follows the README from the clone to the graph, and then across a restart with each quota model.
func testREADME(t *testing.T) {
	c := newCheckout(t)
	c.run("export COMPOSE_FILE=deploy/compose/compose.yaml")
	loadServiceImages(t, "deploy/compose/compose.yaml")
	c.removeProjectAfter()
	walk := harness.ShellBlock(t, "README.md", "docker compose")
	t.Log(c.run(walk))
	expect(t, processStatus(t, "kaasd"), "Uid:\t65532\t65532", "CapBnd:\t0000000000000000")
	await(t, `"user":"alice"`, "curl", "-fsS", "localhost:9090/api/v1/query", "--data-urlencode", "query="+harness.GraphOfREADME(t)+" > 0")
	expect(t, run(t, "curl", "-fsS", "localhost:9090/api/v1/rules"), `"type":"alerting"`)
	expect(t, strings.ToLower(run(t, "curl", "-fsS", "localhost:9404/ui/")), "<html")
	docker(t, "run", "--rm", "--network=kaasd_default", "--volumes-from=kaasd", "kaasd:latest", "perf", "produce",
		"--bootstrap-server=kaasd:9092", "--command-config=/srv/kaasd/alice.properties", "--topic=inside", "--bytes=1KiB")

	// The copied login also shows that the passwords stay.
	quotasAfterRestart := func() string {
		c.run("docker compose down; docker compose up -d")
		awaitReady(t, "kaasd")
		return c.run("kaasd quota describe --command-config admin.properties")
	}
	if got := quotasAfterRestart(); strings.Contains(got, "alice") {
		t.Errorf("got %s, want no quota after a restart", got)
	}
	expect(t, c.run("kaasd topic list --command-config admin.properties"), "orders")
	c.run(`sed -i 's/^  environment:/&\n    KAASD_QUOTA_MODEL: kafka/' $COMPOSE_FILE`)
	c.run(strings.Replace(walk, "--duration 30s", "--duration 1s", 1))
	expect(t, quotasAfterRestart(), "alice")
}

func testUsersInOwnDirectory(t *testing.T) {
	c := newCheckout(t)
	removeAfter(t, "kaasd")
	c.run(containerWithUsers(t))
	expect(t, c.run("kaasd quota resolve --user alice"), "2 MiB/s")

	// bob's producer sends up to ten records of 50 kB a second.
	c.run("kaasd user add bob --generate --produce 7000000 --file users/credentials.json --wait " +
		"--client-address SASL_PLAINTEXT://localhost:9092 --client-format librdkafka")
	producer, err := harness.Start(harness.Command(harness.Cache("venv/bin/python"),
		harness.Root()+"/test/e2e/docker/testdata/checkout.py", c.dir+"/bob.conf"))
	harness.Must(t, err)
	defer producer.Kill()
	rate := func(records int) float64 {
		delivered := func() int { return strings.Count(producer.Output(), "delivered") }
		start := time.Now()
		goal := delivered() + records
		harness.Must(t, producer.WaitUntil(func() bool { return delivered() >= goal }))
		return float64(records) * 50_000 / time.Since(start).Seconds()
	}
	before := rate(30)
	if strings.Contains(producer.Output(), "throttled") {
		t.Error("the producer is throttled below its limit")
	}
	c.run("sed -i s/7000000/50000/ users/credentials.json")
	harness.Must(t, producer.WaitForOutput("throttled"))
	after := rate(10)
	t.Logf("%.0f B/s before the edit, %.0f B/s after it", before, after)
	if after > 65_000 { // two records may have been on their way
		t.Errorf("got %.0f B/s, want 50,000", after)
	}
	if log := docker(t, "logs", "kaasd"); strings.Contains(log, "mounted alone") {
		t.Errorf("a mounted directory causes a warning:\n%s", log)
	}
}

// An ordinary user starts the container, and root saves and restores it.
func testRestoreOfContainer(t *testing.T) {
	c := newCheckout(t)
	removeAfter(t, "kaasd")
	recipe := func(action string) string { return "deploy/backup/container.sh " + action + " " + c.dir + "/monday" }
	container := "id() { echo 1000; }\n" + containerWithUsers(t)
	c.run("docker volume rm -f kaasd-records; install -d -o 1000 -g 1000 users")
	c.run(container + "docker exec kaasd kaasd perf produce --topic orders --bytes 1MiB --command-config alice.properties")
	const read = "kaasd topic consume orders --command-config alice.properties >records; wc -l <records; sort records | cksum"
	want := c.run("cp users/alice.properties .\n" + read)
	if strings.HasPrefix(want, "0\n") {
		t.Fatal("the topic has no records")
	}

	c.run(recipe("save"))
	c.run("docker rm -f kaasd; docker volume rm kaasd-records; rm -r users")
	c.run(recipe("restore"))
	start, _, _ := strings.Cut(container, "docker exec")
	c.run(start)
	awaitReady(t, "kaasd")
	equal(t, "count and checksum of the records", c.run(read), want)
}

func testFileMountedAlone(t *testing.T) {
	c := newCheckout(t)
	removeAfter(t, "alone")
	c.run(createCertificate + `
for user in alice bob; do
  kaasd user add $user --generate --file credentials.json --client-address SASL_PLAINTEXT://localhost:9092
done
cp deploy/compose/teams/tenants.yaml .
echo 'version: 1' >policy.yaml
touch web.yml # opens the HTTP API to the host
echo SASL_PLAINTEXT://localhost:9092 >advertised
modulus=$(openssl rsa -in tls.key -noout -modulus | cut -d= -f2 | basenc -d --base16 | basenc -w0 --base64url | tr -d =)
echo '{"keys": [{"kty": "RSA", "kid": "1", "e": "AQAB", "n": "'$modulus'"}]}' >jwks.json
for file in credentials.json tenants.yaml policy.yaml web.yml advertised jwks.json tls.crt tls.key; do
  chown 65532 $file
  set -- "$@" -v "$PWD/$file:/etc/kaasd/$file"
done
docker run -d --name alone -p 9092:9092 -p 9404:9404 -w /etc/kaasd "$@" kaasd:latest start \
  --listeners SASL_PLAINTEXT://:9092,SASL_SSL://:9094 --authorizer-class-name acl --tenants-file tenants.yaml \
  --quota-policy-file policy.yaml --http-config-file web.yml --advertised-listeners-file advertised \
  --tls-cert-file tls.crt --tls-key-file tls.key --sasl-enabled-mechanisms SCRAM-SHA-512,OAUTHBEARER \
  --sasl-oauthbearer-jwks-endpoint-url file:///etc/kaasd/jwks.json --sasl-oauthbearer-expected-audience kafka \
  --sasl-oauthbearer-expected-issuer test`)
	awaitReady(t, "alone")
	equal(t, "warnings", c.run("docker logs alone 2>&1 | grep -c 'file is mounted alone'"), "7") // each listener reads the JWKS
	const countReloads = scrape + " | grep -cE '^kaasd_.*_last_(reload|refresh)_successful.* '"

	// An edit in place works.
	c.run("cp credentials.json edited; kaasd user set alice --produce 3MiB --file edited; cat edited >credentials.json")
	c.await("3 MiB/s", "kaasd quota resolve --user alice")
	equal(t, "successful reloads", c.run(countReloads+"1"), "8")

	c.run("sed -i '' tenants.yaml advertised jwks.json; sed -i.bak '' policy.yaml tls.crt")
	c.await("6", countReloads+"0")
	c.run("curl -fsS localhost:9404/readyz; docker exec alone kaasd health")

	// Only a file with logins stops the broker.
	c.run("kaasd user remove bob --yes --file credentials.json")
	equal(t, "exit code", c.run("timeout 60 docker wait alone"), "1")
	expect(t, docker(t, "logs", "alone"), "/etc/kaasd/credentials.json is mounted alone, and was replaced")

	docker(t, "restart", "alone")
	awaitReady(t, "alone")
	equal(t, "successful reloads after a restart", c.run(countReloads+"1"), "8")
	c.run("kaasd topic list --command-config alice.properties")
	c.expectFailure("authentication failed", "kaasd topic list --command-config bob.properties")
}
