package kubelet

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"kaasd/test/harness"
)

// The login that the registry requires for each repository below "private/".
const (
	RegistryUser     = "puller"
	RegistryPassword = "only-for-tests"
)

const manifestType = "application/vnd.oci.image.manifest.v1+json"

// Image describes a stand-in for an image of a registry.
type Image struct {
	Programs   []string          // names in PATH, or paths; copied to /usr/bin with their shared libraries
	Files      map[string]string // the source of each further path in the image
	Env        []string
	User       string
	Entrypoint []string
}

// KaasdImage has the files and settings that the Dockerfile gives to the broker's image.
func KaasdImage(binary string) Image {
	return Image{
		Files:      map[string]string{"/usr/bin/kaasd": binary},
		Env:        []string{"KAASD_IMAGE=true"},
		User:       "65532:65532",
		Entrypoint: []string{"/usr/bin/kaasd"},
	}
}

// SyncImage is KaasdImage for kaasd-sync.
func SyncImage(binary string) Image {
	return Image{
		Files:      map[string]string{"/usr/bin/kaasd-sync": binary},
		User:       "65532:65532",
		Entrypoint: []string{"/usr/bin/kaasd-sync"},
	}
}

// EtcdImage stands in for etcd's image, which has no shell either.
func EtcdImage() Image {
	return Image{Files: map[string]string{
		"/usr/local/bin/etcd":    harness.Cache("etcd/bin/etcd"),
		"/usr/local/bin/etcdctl": harness.Cache("kubernetes/bin/etcdctl"),
	}}
}

// Publish lets the node pull an image under a full name, such as docker.io/library/kaasd:latest.
func (n *Node) Publish(name string, image Image) {
	host, path, _ := strings.Cut(name, "/")
	repository, tag, _ := strings.Cut(path, ":")
	// The node asks only the test's registry for the images of this host.
	n.write("registries/"+host+"/hosts.toml", fmt.Sprintf("server = %q\n[host.%[1]q]\n", n.registry.url))

	layer := n.registry.add(repository, "blobs", "application/vnd.oci.image.layer.v1.tar", image.layer(n.t))
	config := n.registry.add(repository, "blobs", "application/vnd.oci.image.config.v1+json", encode(n.t, map[string]any{
		"os":           "linux",
		"architecture": runtime.GOARCH,
		"rootfs":       map[string]any{"type": "layers", "diff_ids": []string{layer.Digest}},
		"config": map[string]any{
			"User":       image.User,
			"Entrypoint": image.Entrypoint,
			"Env":        append([]string{"PATH=/usr/local/bin:/usr/bin"}, image.Env...),
		},
	}))
	manifest := encode(n.t, map[string]any{
		"schemaVersion": 2, "mediaType": manifestType, "config": config, "layers": []descriptor{layer},
	})
	n.registry.add(repository, "manifests", manifestType, manifest, tag)
}

var libraryPath = regexp.MustCompile(`(/\S+) \(0x`)

// layer returns the image's files as a tar archive.
func (image Image) layer(t *testing.T) []byte {
	files := map[string]string{}
	maps.Copy(files, image.Files)
	for _, program := range image.Programs {
		path, err := exec.LookPath(program)
		harness.Must(t, err)
		files["/usr/bin/"+filepath.Base(program)] = path
	}
	for _, source := range slices.Collect(maps.Values(files)) {
		libraries, _ := exec.Command("ldd", source).Output() // fails unless the file needs any
		for _, match := range libraryPath.FindAllStringSubmatch(string(libraries), -1) {
			// A program of conda-forge has its own libraries, at a path that other users may not enter.
			files["/usr/lib/"+filepath.Base(match[1])] = match[1]
			if strings.HasPrefix(match[1], "/lib") {
				files[match[1]] = match[1]
			}
		}
	}
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	harness.Must(t, archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "tmp/", Mode: 0o1777}))
	for _, path := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[path])
		harness.Must(t, err)
		harness.Must(t, archive.WriteHeader(&tar.Header{Name: path[1:], Mode: 0o755, Size: int64(len(content))}))
		_, err = archive.Write(content)
		harness.Must(t, err)
	}
	harness.Must(t, archive.Close())
	return layer.Bytes()
}

func encode(t *testing.T, value any) []byte {
	data, err := json.Marshal(value)
	harness.Must(t, err)
	return data
}

// registry serves the pull requests of the OCI distribution API.
type registry struct {
	url     string
	objects sync.Map // *descriptor by URL path
}

type descriptor struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int    `json:"size"`
	content   []byte
}

func startRegistry(t *testing.T) *registry {
	r := &registry{}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

// add stores content among a repository's "blobs" or "manifests", under its digest and any tags.
func (r *registry) add(repository, kind, mediaType string, content []byte, tags ...string) descriptor {
	d := descriptor{mediaType, fmt.Sprintf("sha256:%x", sha256.Sum256(content)), len(content), content}
	for _, reference := range append(tags, d.Digest) {
		r.objects.Store("/v2/"+repository+"/"+kind+"/"+reference, &d)
	}
	return d
}

func (r *registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	user, password, _ := req.BasicAuth()
	loggedIn := user == RegistryUser && password == RegistryPassword
	if strings.HasPrefix(req.URL.Path, "/v2/private/") && !loggedIn {
		w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	object, ok := r.objects.Load(req.URL.Path)
	if !ok {
		http.NotFound(w, req)
		return
	}
	d := object.(*descriptor)
	w.Header().Set("Content-Type", d.MediaType)
	w.Header().Set("Content-Length", fmt.Sprint(d.Size))
	w.Header().Set("Docker-Content-Digest", d.Digest)
	_, _ = w.Write(d.content) // the node repeats a pull that fails
}
