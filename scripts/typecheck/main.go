// Typecheck reports the compile errors that packages and their tests have on another system:
//
//	go run ./scripts/typecheck darwin/arm64 -tags e2e ./...
//
// The arguments after the platform go to "go list". It reads only the declarations of
// dependencies, and so takes seconds, where "go vet" would first compile them for minutes.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: typecheck GOOS/GOARCH [go list flags] PACKAGES")
	}
	if err := check(os.Args[1], os.Args[2:]...); err != nil {
		log.Fatalf("does not compile for %s:\n%v", os.Args[1], err)
	}
}

// listed is a package in the output of "go list", where it follows its dependencies.
type listed struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string
	DepOnly    bool

	checked map[string]*types.Package // by ImportPath
}

// check returns the errors of the first package that has any.
func check(platform string, args ...string) error {
	system, arch, _ := strings.Cut(platform, "/")
	flags := []string{"list", "-deps", "-test", "-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly"}
	list := exec.Command("go", append(flags, args...)...)
	list.Env = append(list.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	positions := token.NewFileSet()
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := listed{checked: checked}
		if err := decoder.Decode(&p); err != nil {
			return err
		}
		if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") { // a test's generated main
			continue
		}
		checked[p.ImportPath], err = p.check(positions, arch)
		if err != nil {
			return err
		}
	}
	return nil
}

func (p listed) check(positions *token.FileSet, arch string) (*types.Package, error) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	var errs []error
	config := types.Config{
		Importer:         p,
		IgnoreFuncBodies: p.DepOnly,
		Sizes:            types.SizesFor("gc", arch),
		Error:            func(err error) { errs = append(errs, err) },
	}
	result, _ := config.Check(p.ImportPath, positions, files, nil) // errs has its error
	return result, errors.Join(errs...)
}

// Import implements types.Importer.
func (p listed) Import(path string) (*types.Package, error) {
	return p.checked[cmp.Or(p.ImportMap[path], path)], nil
}
