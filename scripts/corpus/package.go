package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// fuzzPackage is a package with fuzz targets. The exported fields come from go list.
type fuzzPackage struct {
	ImportPath   string
	Dir          string
	TestGoFiles  []string
	XTestGoFiles []string

	targets []string
	binary  string // test binary with coverage instrumentation
}

// findPackages returns the packages that have matching fuzz targets.
func findPackages(only *regexp.Regexp) ([]*fuzzPackage, error) {
	out, err := exec.Command("go", "list", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles", "./...").Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var found []*fuzzPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		p := new(fuzzPackage)
		if err := dec.Decode(p); errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return nil, fmt.Errorf("read go list: %w", err)
		}
		if err := p.find(only); err != nil {
			return nil, err
		}
		if len(p.targets) > 0 {
			found = append(found, p)
		}
	}
}

var target = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)

func (p *fuzzPackage) find(only *regexp.Regexp) error {
	for _, name := range append(p.TestGoFiles, p.XTestGoFiles...) {
		text, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			return err
		}
		for _, m := range target.FindAllSubmatch(text, -1) {
			if only.Match(m[1]) {
				p.targets = append(p.targets, string(m[1]))
			}
		}
	}
	return nil
}

// build compiles the test binary into dir, which must exist.
func (p *fuzzPackage) build(dir string) error {
	p.binary = filepath.Join(dir, "fuzz.test")
	out, err := exec.Command("go", "test", "-c", "-cover", "-covermode=set", "-coverpkg=./...", "-o", p.binary, p.ImportPath).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build the tests of %s: %w\n%s", p.ImportPath, err, out)
	}
	return nil
}

// run runs the matching tests in dir and returns their coverage.
func (p *fuzzPackage) run(dir, tests string) (blocks, error) {
	profile := p.binary + ".profile"
	cmd := exec.Command(p.binary, "-test.run", tests, "-test.timeout", "2m", "-test.coverprofile", profile)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, out)
	}
	f, err := os.Open(profile)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return parse(f)
}

// parse returns the executed blocks of a coverage profile. Each line ends with the
// execution count: "kaasd/internal/kafka/code.go:10.2,12.3 2 1".
func parse(profile io.Reader) (blocks, error) {
	covered := blocks{}
	lines := bufio.NewScanner(profile)
	for lines.Scan() {
		if f := strings.Fields(lines.Text()); len(f) == 3 && f[2] != "0" {
			covered[block(f[0])] = true
		}
	}
	return covered, lines.Err()
}
