//go:build e2e && linux

package docker

import (
	"debug/elf"
	"os"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/kubelet"
	"kaasd/test/harness/sandbox"
)

var publishedImages = []string{"kaasd", "kaasd-sync", "kaasd-compat"}

func TestPublish(t *testing.T) {
	var dir string
	if sandbox.Inside() {
		dir = trustRegistry(t)
	}
	if enterWithEngine(t, "arm64") == nil {
		return
	}
	startRegistry(t, dir)
	t.Run("bad input", testPublishBadInput)
	t.Run("versions", testPublishVersions)
	t.Run("repeated", testPublishRepeated)
	t.Run("release", testPublishRelease)
}

// copySource returns a shell in a copy of the repository, whose Dockerfile the test may change.
func copySource(t *testing.T) *checkout {
	c := &checkout{t: t, dir: t.TempDir()}
	run(t, "sh", "-ec", `cp -r Dockerfile .dockerignore Makefile go.mod go.sum cmd deploy internal scripts "$0"`, c.dir)
	return c
}

// copySourceWithEmptyImages is for tests that publish many times.
func copySourceWithEmptyImages(t *testing.T) *checkout {
	c := copySource(t)
	var dockerfile strings.Builder
	for _, stage := range []string{"sync", "compat", "last"} {
		dockerfile.WriteString("FROM scratch AS " + stage + "\nARG VERSION\nLABEL version=$VERSION\nCOPY go.mod /\n")
	}
	write(t, c.dir+"/Dockerfile", dockerfile.String())
	return c
}

func digest(t *testing.T, name string) string {
	t.Helper()
	return run(t, "crane", "digest", name)
}

func testPublishBadInput(t *testing.T) {
	const registry = registryAddress + "/rejected"
	const publish = "make publish REGISTRY=" + registry
	c := copySourceWithEmptyImages(t)
	c.expectFailure(`REGISTRY is ""`, "make publish")
	c.expectFailure(`REGISTRY is "team"`, "make publish REGISTRY=team")
	c.expectFailure("without a scheme", "make publish REGISTRY=oci://"+registry)
	c.expectFailure(`VERSION is "1.2"`, publish+" VERSION=1.2")
	c.expectFailure(`CHART_REGISTRY is "charts"`, publish+" CHART_REGISTRY=charts")
	c.expectFailure("the chart would replace the image", publish+" CHART_REGISTRY="+registry+"/")
	c.expectFailure("cannot tell whether", "DOCKER_CONFIG=$PWD/no-login "+publish)
	c.expectFailure("Create "+registry+"/charts/kaasd first", "DOCKER_CONFIG=$PWD/no-login "+publish)

	c.run("sed -i.bak 's/repository: kaasd-sync/repository: renamed/' deploy/helm/kaasd/values.yaml")
	c.expectFailure("could not pin the image kaasd-sync", publish)
	c.run("mv deploy/helm/kaasd/values.yaml.bak deploy/helm/kaasd/values.yaml")

	// Only the last of the six builds fails.
	c.run(`sed -i '/AS compat/a ARG TARGETARCH\nCOPY only-$TARGETARCH /' Dockerfile; touch only-amd64`)
	c.expectFailure("only-arm64", publish)
	equal(t, "tags after the failures", tags(t, registry+"/kaasd")+tags(t, registry+"/charts/kaasd"), "")
}

func testPublishVersions(t *testing.T) {
	const registry = registryAddress + "/versions"
	c := copySourceWithEmptyImages(t)
	publish := "make publish REGISTRY=" + registryAddress + "/Versions/ VERSION="
	c.run(publish + "0.9.0-rc.1")
	equal(t, "tags of a first release candidate", tags(t, registry+"/kaasd"), "0.9.0-rc.1")
	for _, step := range []struct{ version, latest string }{
		{"0.9.0", "0.9.0"},
		{"v0.10.0", "0.10.0"},
		{"0.9.1", "0.10.0"},
		{"0.11.0+acme.1", "0.10.0"},
	} {
		c.run(publish + step.version)
		for _, image := range publishedImages {
			name := registry + "/" + image
			equal(t, "latest "+image+" after "+step.version, digest(t, name+":latest"), digest(t, name+":"+step.latest))
		}
	}
	equal(t, "charts", tags(t, registry+"/charts/kaasd"), "0.10.0 0.11.0_acme.1 0.9.0 0.9.0-rc.1 0.9.1")
	manifests := run(t, "helm", "template", "oci://"+registry+"/charts/kaasd", "--version=0.11.0+acme.1")
	expect(t, manifests, registry+"/kaasd:0.11.0_acme.1", registry+"/kaasd-sync:0.11.0_acme.1")

	before := digest(t, registry+"/kaasd:0.9.0")
	c.run("echo >>go.mod") // would change the images
	c.expectFailure("version 0.9.0 is already published", publish+"0.9.0")
	equal(t, "image after the refusal", digest(t, registry+"/kaasd:0.9.0"), before)

	const charts = registryAddress + "/elsewhere"
	c.run(publish + "0.12.0 CHART_REGISTRY=" + charts)
	expect(t, run(t, "helm", "template", "oci://"+charts+"/kaasd", "--version=0.12.0"), registry+"/kaasd:0.12.0")
	c.expectFailure("version 0.12.0 is already published", publish+"0.12.0 CHART_REGISTRY="+charts)
}

// mockGH keeps a release in the directory "github", and fails to upload while the file "outage" exists.
const mockGH = `#!/bin/sh -e
release=github/$3
case $2 in
view) [ -d "$release" ] || { echo 'release not found' >&2; exit 1; }; cat "$release/.draft" ;;
create) mkdir "$release"; echo "$@" >"$release/.flags"; echo true >"$release/.draft" ;;
upload) [ ! -e outage ] || { echo 'HTTP 502' >&2; exit 1; }; shift 4; cp "$@" "$release" ;;
esac
`

func testPublishRepeated(t *testing.T) {
	const registry = registryAddress + "/repeated"
	const publish = "PATH=$PWD/bin:$PATH make publish DRAFT_FILES=dist VERSION=1.0.0-rc.1 REGISTRY=" + registry
	c := copySourceWithEmptyImages(t)
	write(t, c.dir+"/bin/gh", mockGH)
	c.run("mkdir github dist; cd dist; touch kaasd kaasd_0.9.0_a.deb; sha256sum kaasd_* >sha256sums.txt")
	c.expectFailure("no release files of version 1.0.0-rc.1", publish)
	c.run("touch outage; cd dist; touch kaasd_1.0.0-rc.1_a.deb; sha256sum kaasd_1* >sha256sums.txt")

	c.expectFailure("HTTP 502", publish)
	equal(t, "images of the failed run", tags(t, registry+"/kaasd-compat"), "1.0.0-rc.1")
	equal(t, "charts of the failed run", tags(t, registry+"/charts/kaasd"), "")

	c.run("rm outage; " + publish)
	equal(t, "charts", tags(t, registry+"/charts/kaasd"), "1.0.0-rc.1")
	equal(t, "attached files", c.run("ls github/v1.0.0-rc.1 | xargs"), "kaasd_1.0.0-rc.1_a.deb sha256sums.txt")
	expect(t, c.run("cat github/*/.flags"), "--draft", "--prerelease")

	// The files of a release that is no longer a draft do not change.
	c.run("echo false >github/v1.0.0-rc.1/.draft; echo changed >dist/kaasd_1.0.0-rc.1_a.deb")
	c.run(publish + "/mirror")
	equal(t, "public file", c.run("cat github/*/*.deb"), "")
}

// testPublishRelease publishes the real images, and uses them as a reader of the manual does.
func testPublishRelease(t *testing.T) {
	const registry = registryAddress + "/kafka"
	const version = "7.8.9"
	loadCompatBaseImage(t)
	c := copySource(t)
	dockerfile, err := os.ReadFile(c.dir + "/Dockerfile")
	harness.Must(t, err)
	const distroless, debian = "gcr.io/distroless/static-debian13:nonroot", "docker.io/library/debian:12-slim"
	write(t, c.dir+"/Dockerfile", strings.NewReplacer(
		distroless, serveForBothArchitectures(t, distroless, "distroless"),
		debian, serveForBothArchitectures(t, debian, "debian"),
	).Replace(string(dockerfile)))
	c.run("make publish REVISION=abc1234 SOURCE=https://git.example/kaasd VERSION=" + version + " REGISTRY=" + registry)

	// From here on, the engine has only what it pulls.
	c.run("docker rmi $(docker images --format '{{.Repository}}:{{.Tag}}' '" + registry + "/*'); docker builder prune -af")
	for _, image := range publishedImages {
		equal(t, "tags of "+image, tags(t, registry+"/"+image), version+" latest")
		for _, architecture := range []string{"arm64", "amd64"} {
			name := registry + "/" + image + ":" + version
			docker(t, "pull", "--platform=linux/"+architecture, name)
			equal(t, "architecture of "+image, inspect(t, name, ".Architecture"), architecture)
			expect(t, inspect(t, name, ".Config.Labels"), "title:"+image+" ", "version:"+version, "revision:abc1234", "source:https://git.example/kaasd")
			checkBinary(t, name, strings.TrimSuffix(image, "-compat"), architecture, version)
		}
	}

	t.Run("container", func(t *testing.T) {
		docker(t, "pull", registry+"/kaasd")
		docker(t, "tag", registry+"/kaasd", "kaasd:latest")
		testUsersInOwnDirectory(t)
	})
	t.Run("chart", func(t *testing.T) { testPublishedChart(t, registry, version) })
}

// testPublishedChart installs the chart on a node that pulls its images from the registry.
func testPublishedChart(t *testing.T, registry, version string) {
	install := harness.ShellBlock(t, "docs/install.md", "helm install")
	node := kubelet.Start(t)
	t.Chdir(t.TempDir())
	t.Setenv("REGISTRY", registry)
	t.Setenv("VERSION", version)
	write(t, "values.yaml", "imagePullSecrets: [{name: registry}]\n")
	node.Run(`kubectl create namespace kafka
		kubectl -n kafka create secret docker-registry registry --from-file=.dockerconfigjson="$DOCKER_CONFIG/config.json"`)
	node.Run(install)
	node.Await("kubectl -n kafka rollout status --timeout=30s statefulset/kaasd")
	node.Await("kubectl -n kafka rollout status --timeout=30s deployment/kaasd-sync")
	images := node.Run("kubectl -n kafka get pods -o jsonpath='{.items[*].spec.containers[*].image}'")
	equal(t, "images of the pods", images, registry+"/kaasd:"+version+" "+registry+"/kaasd-sync:"+version)
	expect(t, node.Run("kubectl -n kafka exec kaasd-0 -- kaasd version"), "kaasd "+version)
}

// checkBinary runs a program of an image outside it, with an emulator for arm64.
func checkBinary(t *testing.T, image, program, architecture, version string) {
	path := t.TempDir() + "/" + program
	docker(t, "create", "--name=files", "--platform=linux/"+architecture, image)
	docker(t, "cp", "-L", "files:/usr/bin/"+program, path)
	docker(t, "rm", "-v", "files")
	binary, err := elf.Open(path)
	harness.Must(t, err)
	defer binary.Close()
	machine, launcher := elf.EM_X86_64, "env"
	if architecture == "arm64" {
		machine, launcher = elf.EM_AARCH64, harness.Cache("qemu/usr/bin/qemu-aarch64-static")
	}
	equal(t, "machine of "+image, binary.Machine.String(), machine.String())
	expect(t, run(t, launcher, path, "--version"), version)
}
