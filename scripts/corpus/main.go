package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// maxNewInputs limits the inputs saved per target and run.
const maxNewInputs = 25

func main() {
	if err := run(os.Stdout, append(os.Args[1:], ".")[0]); err != nil {
		fmt.Fprintln(os.Stderr, "corpus:", err)
		os.Exit(1)
	}
}

// run extends the corpus of each matching target and prints a summary table.
func run(out io.Writer, only string) error {
	match, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	cache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	found, err := findPackages(match)
	if err != nil {
		return err
	}
	var failed []error
	fmt.Fprintf(out, format, "package", "target", "tried", "kept", "bytes")
	for _, p := range found {
		errs, err := p.grow(out, filepath.Join(strings.TrimSpace(string(cache)), "fuzz"))
		if err != nil {
			return err
		}
		failed = append(failed, errs...)
	}
	return errors.Join(failed...)
}

const format = "%-32s %-24s %8v %8v %8v\n"

// grow extends the corpus of each target in the package.
func (p *fuzzPackage) grow(out io.Writer, cache string) (failed []error, err error) {
	dir, err := os.MkdirTemp("", "corpus")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := p.build(dir); err != nil {
		return nil, err
	}
	for _, target := range p.targets {
		c := corpus{pkg: p, target: target, cache: filepath.Join(cache, p.ImportPath, target)}
		tried, chosen, err := c.grow(filepath.Join(dir, target))
		if err != nil {
			return nil, err
		}
		bytes := 0
		for _, in := range chosen {
			bytes += len(in.text)
		}
		fmt.Fprintf(out, format, p.ImportPath, target, tried, len(chosen), bytes)
		failed = append(failed, c.failed...)
	}
	return failed, nil
}
