//go:build e2e && linux

package docker

import (
	"os"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// checkout is an operator's shell in a copy of the repository. It has the image's kaasd, and keeps its exports.
type checkout struct {
	t       *testing.T
	dir     string
	exports string
}

func newCheckout(t *testing.T) *checkout {
	c := &checkout{t: t, dir: t.TempDir()}
	run(t, "cp", "-r", "deploy", c.dir)
	write(t, c.dir+"/Makefile", "image: ; docker image inspect -f '{{.Id}}' kaasd:latest\n") // the test has built it
	bin := t.TempDir()
	write(t, bin+"/sudo", "#!/bin/sh\nexec \"$@\"\n")
	configCommand := strings.Join(harness.Tool("ConfigCommand").Args, "' '")
	write(t, bin+"/kafka-configs.sh", "#!/bin/sh\nexec '"+configCommand+"' \"$@\"\n")
	docker(t, "create", "--name=source", "kaasd:latest")
	docker(t, "cp", "source:/usr/bin/kaasd", bin)
	docker(t, "rm", "-v", "source")
	t.Setenv("PATH", bin+":"+harness.Cache("restic/bin")+":"+os.Getenv("PATH"))
	return c
}

func (c *checkout) args(script string) []string {
	return []string{"-ec", "cd \"$0\"\n" + c.exports + script, c.dir}
}

func (c *checkout) run(script string) string {
	c.t.Helper()
	output := run(c.t, "sh", c.args(script)...)
	for line := range strings.SplitSeq(script, "\n") {
		if strings.HasPrefix(line, "export ") {
			c.exports += line + "\n"
		}
	}
	return output
}

func (c *checkout) await(want, script string) {
	c.t.Helper()
	await(c.t, want, "sh", c.args(script)...)
}

func (c *checkout) expectFailure(want, script string) {
	c.t.Helper()
	output, err := try("sh", c.args(script)...)
	if err == nil || !strings.Contains(output, want) {
		c.t.Errorf("%s: got %s and error %v, want a failure with %q", script, output, err, want)
	}
}

// removeProjectAfter removes the project of COMPOSE_FILE when the test ends.
func (c *checkout) removeProjectAfter() {
	c.t.Cleanup(func() {
		if c.t.Failed() {
			c.t.Log(c.run("docker compose logs --tail=20"))
		}
		c.run("docker compose down -v -t 0")
	})
}

// loseMachine deletes the project's containers and volumes, and all that was added to deploy/.
func (c *checkout) loseMachine() {
	c.run("docker compose kill; docker compose down -v; rm -r deploy")
	equal(c.t, "volumes", docker(c.t, "volume", "ls", "-q", "--filter=name=kaasd-teams"), "")
	run(c.t, "cp", "-r", "deploy", c.dir)
}

// steps returns a shell block of a page, with the sandbox's address in place of the example's names.
func steps(t *testing.T, page, text string) string {
	t.Helper()
	hosts := strings.NewReplacer("kafka.example", bridgeAddress, "https://s3.example", "http://"+storeAddress)
	return hosts.Replace(harness.ShellBlock(t, page, text))
}
