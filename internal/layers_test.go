package internal

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layers lists the package trees from the lowest layer to the highest. A package
// may import lower layers and its own tree.
var layers = [][]string{
	{"kafka", "fatal", "fault", "ctxtime", "duration", "sorted", "turns", "version"},
	{"codec", "watch", "limit", "metric", "textfile", "bytesize", "control"},
	{"kv", "object", "tenant", "configunit", "clientfile"},
	{"server", "quota", "auth", "credstore", "certificate", "storage"},
	{"metadata", "cluster"},
	{"partition", "delegation", "tenantplan"},
	{"group", "txn"},
	{"handlers", "admin", "kube", "provision"},
	{"config"},
	{"broker"},
	{"cli", "kaasdtest"},
	{"cmd", "scripts", "test"},
}

// confined maps a library's import prefix to the only trees whose non-test code
// may import it.
var confined = map[string][]string{
	"github.com/spf13/cobra":                     {"cli"},
	"github.com/spf13/pflag":                     {"cli", "config"},
	"github.com/twmb/franz-go":                   {"cli", "test"},
	"github.com/fsnotify/fsnotify":               {"watch"},
	"github.com/go-jose/":                        {"auth"},
	"github.com/klauspost/compress":              {"codec"},
	"github.com/pierrec/lz4":                     {"codec"},
	"go.yaml.in/yaml":                            {"textfile", "tenant", "quota", "admin", "config", "cli"},
	"golang.org/x/crypto/":                       {"admin", "certificate"},
	"golang.org/x/term":                          {"cli"},
	"golang.org/x/text/":                         {"auth", "textfile"},
	"k8s.io/":                                    {"kube", "cmd"},
	"net/http":                                   {"auth", "kube", "admin", "cli", "object", "cluster", "test"},
	"go.etcd.io/":                                {"kv", "test"},
	"google.golang.org/grpc":                     {"kv"},
	"github.com/minio/":                          {"object", "test"},
	"github.com/santhosh-tekuri/jsonschema":      {},
	"github.com/rogpeppe/go-internal/testscript": {},
}

// locate returns the tree and layer of a package in this module. The layer is -1
// if the tree is not listed.
func locate(pkg string) (tree string, layer int) {
	tree, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(pkg, "kaasd/"), "internal/"), "/")
	return tree, slices.IndexFunc(layers, func(trees []string) bool { return slices.Contains(trees, tree) })
}

func checkImport(pkg, imported string) error {
	tree, layer := locate(pkg)
	if layer < 0 {
		return fmt.Errorf("%s is in no layer", pkg)
	}
	if strings.HasPrefix(imported, "kaasd/") {
		if otherTree, otherLayer := locate(imported); otherTree != tree && otherLayer >= layer {
			return fmt.Errorf("%s (layer %d) imports %s (layer %d)", pkg, layer, imported, otherLayer)
		}
		return nil
	}
	if layer == 0 && strings.Contains(imported, ".") {
		return fmt.Errorf("%s imports %s, but may use only the standard library", pkg, imported)
	}
	for prefix, trees := range confined {
		if strings.HasPrefix(imported, prefix) && !slices.Contains(trees, tree) {
			return fmt.Errorf("%s imports %s, which is confined to %v", pkg, imported, trees)
		}
	}
	return nil
}

func TestImportsFollowLayers(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "kaasd/...").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %d bytes of output, error %v", len(out), err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		for _, imported := range fields[1:] {
			if err := checkImport(fields[0], imported); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestCheckImport(t *testing.T) {
	tests := []struct {
		pkg, imported string
		allowed       bool
	}{
		{"kaasd/internal/handlers", "kaasd/internal/quota", true},
		{"kaasd/internal/storage/segment", "kaasd/internal/storage", true},
		{"kaasd/internal/quota", "kaasd/internal/handlers", false},
		{"kaasd/internal/quota", "kaasd/internal/auth", false},
		{"kaasd/internal/quota", "github.com/fsnotify/fsnotify", false},
		{"kaasd/internal/kafka", "go.uber.org/zap", false},
		{"kaasd/internal/unlisted", "fmt", false},
	}
	for _, tt := range tests {
		if err := checkImport(tt.pkg, tt.imported); (err == nil) != tt.allowed {
			t.Errorf("checkImport(%s, %s) = %v, want allowed: %t", tt.pkg, tt.imported, err, tt.allowed)
		}
	}
}

func TestBinariesOmitHeavyLibraries(t *testing.T) {
	for binary, library := range map[string]string{"kaasd": "k8s.io/", "kaasd-sync": "k8s.io/api/"} {
		out, err := exec.Command("go", "list", "-deps", "kaasd/cmd/"+binary).Output()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(out), library) {
			t.Errorf("%s depends on %s", binary, library)
		}
	}
}
