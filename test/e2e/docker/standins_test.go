//go:build e2e && linux

package docker

import (
	"encoding/base64"
	"encoding/hex"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"kaasd/test/harness"
)

const searchPath = "/usr/local/bin:/usr/sbin:/usr/bin"

// standIn describes an image that takes the place of one from a registry.
type standIn struct {
	root    string   // the directory that becomes /
	files   []string // files and directories that are copied to the path they have here
	changes []string // Dockerfile instructions
}

func (s standIn) load(t *testing.T, name string) {
	t.Helper()
	list := t.TempDir() + "/files"
	write(t, list, strings.Join(s.files, "\n"))
	archive := exec.Command("tar", "-c", "--exclude=*_test.go", "--exclude=testdata", "-C", s.root, ".", "-T", list)
	args := []string{"import", "--change", "ENV PATH=" + searchPath}
	for _, change := range s.changes {
		args = append(args, "--change", change)
	}
	load := exec.Command("docker", append(args, "-", name)...)
	var err error
	load.Stdin, err = archive.StdoutPipe()
	harness.Must(t, err)
	harness.Must(t, archive.Start())
	harness.Run(t, load)
	harness.Must(t, archive.Wait())
}

// debianWith returns a stand-in that has programs of this machine in its PATH.
func debianWith(t *testing.T, programs ...string) standIn {
	s := standIn{root: t.TempDir()}
	layers := "lowerdir=" + harness.Cache("debian-root") + ",upperdir=" + t.TempDir() + ",workdir=" + t.TempDir()
	harness.Must(t, syscall.Mount("overlay", s.root, "overlay", 0, layers))
	t.Cleanup(func() { harness.Must(t, syscall.Unmount(s.root, 0)) })
	for _, program := range programs {
		path := run(t, "sh", "-c", `realpath "$(command -v "$0")"`, program)
		s.files = append(s.files, path)
		link(t, path, s.root+"/usr/local/bin/"+filepath.Base(program))
	}
	return s
}

// loadBaseImages loads stand-ins for the images that the Dockerfile's default target names.
// Builds are quick for this machine's architecture and for the others that are given.
func loadBaseImages(t *testing.T, architectures ...string) {
	goRoot := run(t, "go", "env", "GOROOT")
	golang := debianWith(t, goRoot+"/bin/go")
	golang.files = append(golang.files, goRoot+"/VERSION", goRoot+"/go.env", goRoot+"/pkg", goRoot+"/src")
	for _, architecture := range append(architectures, runtime.GOARCH) {
		golang.files = append(golang.files, compiledPackages(t, architecture)...)
	}
	golang.changes = []string{"ENV GOTOOLCHAIN=local GOCACHE=" + run(t, "go", "env", "GOCACHE") + " GOPROXY=" + serveModules(t)}
	// The compiled packages are of use only with the flags that made them.
	golang.changes = append(golang.changes, `ENV GOFLAGS="`+run(t, "go", "env", "GOFLAGS")+`"`)
	golang.load(t, "golang:1.27")

	root := t.TempDir()
	write(t, root+"/etc/passwd", "nonroot:x:65532:65532:nonroot:/home/nonroot:/sbin/nologin\n")
	run(t, "install", "-d", "-m1777", root+"/tmp")
	run(t, "install", "-d", "-o65532", "-g65532", root+"/home/nonroot")
	distroless := standIn{root: root, changes: []string{"USER 65532", "WORKDIR /home/nonroot"}}
	distroless.load(t, "gcr.io/distroless/static-debian13:nonroot")
}

// loadCompatBaseImage loads the stand-in that the compat image also needs.
func loadCompatBaseImage(t *testing.T) {
	// Java and the jars are already there, so the steps that download them have nothing to do.
	debian := debianWith(t, "unzip")
	java := run(t, "realpath", "/usr/bin/java")
	javaHome := strings.TrimSuffix(java, "/bin/java")
	javaSettings, err := filepath.Glob("/etc/java-*")
	harness.Must(t, err)
	jars, err := filepath.EvalSymlinks(harness.Cache("kafka-" + harness.KafkaVersion))
	harness.Must(t, err)
	debian.files = append(append(debian.files, javaSettings...), javaHome, jars)
	link(t, java, debian.root+"/usr/local/bin/java")
	harness.Must(t, os.MkdirAll(debian.root+filepath.Dir(javaHome), 0o755)) // Docker would let only root in
	write(t, debian.root+"/usr/local/bin/apt-get", "#!/bin/sh\n")
	write(t, debian.root+"/usr/local/bin/mvn", "#!/bin/sh\nmkdir -p /kafka/libs && cp '"+jars+"'/*.jar /kafka/libs/ && touch /kafka/libs/none.pom\n")
	debian.load(t, "debian:12-slim")
}

// serveModules serves this machine's module cache to containers, and returns its URL.
func serveModules(t *testing.T) string {
	listener, err := net.Listen("tcp", bridgeAddress+":0")
	harness.Must(t, err)
	server := &http.Server{Handler: http.FileServer(http.Dir(run(t, "go", "env", "GOMODCACHE") + "/cache/download"))}
	go func() { _ = server.Serve(listener) }() // returns only once it is closed
	t.Cleanup(func() { server.Close() })
	return "http://" + listener.Addr().String()
}

// compiledPackages returns the files of Go's build cache that save the Dockerfile four minutes of compiling.
// If Go changes the cache's layout, the build is only slower.
func compiledPackages(t *testing.T, architecture string) []string {
	cache := run(t, "go", "env", "GOCACHE")
	packages := run(t, "env", "CGO_ENABLED=0", "GOARCH="+architecture, "go", "list", "-trimpath", "-export", "-deps",
		"-f={{if .Export}}{{.BuildID}} {{.Export}}{{end}}", "./cmd/kaasd", "./cmd/kaasd-sync")
	var files []string
	for line := range strings.SplitSeq(packages, "\n") {
		buildID, archive, _ := strings.Cut(line, " ")
		// A build ID starts with a prefix of the name of the cache's index entry.
		action, _, _ := strings.Cut(buildID, "/")
		decoded, err := base64.RawURLEncoding.DecodeString(action)
		harness.Must(t, err)
		prefix := hex.EncodeToString(decoded)
		entries, err := filepath.Glob(filepath.Join(cache, prefix[:2], prefix+"*-a"))
		harness.Must(t, err)
		files = append(append(files, entries...), archive)
	}
	return files
}

// loadServiceImages loads a stand-in for each image of a compose file that the engine lacks.
func loadServiceImages(t *testing.T, file string) {
	programs := map[string]string{
		"etcd":       harness.Cache("etcd/bin/etcd"),
		"minio":      harness.Cache("minio/bin/minio"),
		"seaweedfs":  harness.Cache("seaweedfs/bin/weed"),
		"prometheus": "prometheus",
	}
	for name := range strings.FieldsSeq(docker(t, "compose", "-f", file, "config", "--images")) {
		service, _, _ := strings.Cut(filepath.Base(name), ":")
		if service == "kaasd" || docker(t, "images", "-q", name) != "" {
			continue
		}
		image := debianWith(t, programs[service])
		image.changes = []string{`ENTRYPOINT ["` + filepath.Base(programs[service]) + `"]`}
		image.load(t, name)
	}
}
