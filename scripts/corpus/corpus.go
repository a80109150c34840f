package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// corpus holds the inputs of one fuzz target.
type corpus struct {
	pkg    *fuzzPackage
	target string
	cache  string // the target's directory in the Go fuzz cache
	failed []error
}

// seedDir returns the directory from which go test reads inputs.
func (c *corpus) seedDir() string { return filepath.Join(c.pkg.Dir, "testdata", "fuzz", c.target) }

// grow copies cached inputs that add coverage to seedDir.
func (c *corpus) grow(workDir string) (tried int, chosen []input, err error) {
	known, err := c.pkg.run(c.pkg.Dir, "^"+c.target+"$")
	if err != nil {
		return 0, nil, fmt.Errorf("run seeds of %s in %s: %w", c.target, c.pkg.ImportPath, err)
	}
	inputs, err := c.measure(workDir)
	if err != nil {
		return 0, nil, err
	}
	chosen = choose(inputs, known, maxNewInputs)
	for _, in := range chosen {
		if err := write(c.seedDir(), in.name, in.text); err != nil {
			return 0, nil, err
		}
	}
	return len(inputs), chosen, nil
}

// measure returns the coverage of each cached input, skipping those that are already
// saved or contain a private key.
func (c *corpus) measure(workDir string) ([]input, error) {
	entries, err := os.ReadDir(c.cache)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := c.linkTestdata(workDir); err != nil {
		return nil, err
	}
	var all []input
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(c.seedDir(), e.Name())); err == nil {
			continue
		}
		text, err := os.ReadFile(filepath.Join(c.cache, e.Name()))
		if err != nil {
			return nil, err
		}
		if bytes.Contains(text, []byte("PRIVATE KEY")) {
			continue // a test key would look like a leaked secret
		}
		covered, err := c.runInput(e.Name(), text, workDir)
		if err != nil {
			c.failed = append(c.failed, fmt.Errorf("%s of %s in %s: %w", filepath.Join(c.cache, e.Name()), c.target, c.pkg.ImportPath, err))
			continue
		}
		all = append(all, input{e.Name(), text, covered})
	}
	return all, nil
}

// linkTestdata links the package's testdata, except the fuzz corpus, into workDir.
func (c *corpus) linkTestdata(workDir string) error {
	if err := os.MkdirAll(filepath.Join(workDir, "testdata"), 0o700); err != nil {
		return err
	}
	paths, err := filepath.Glob(filepath.Join(c.pkg.Dir, "testdata", "*"))
	if err != nil {
		return err
	}
	for _, path := range paths {
		if name := filepath.Base(path); name != "fuzz" {
			if err := os.Symlink(path, filepath.Join(workDir, "testdata", name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// runInput runs one input in workDir and returns its coverage.
func (c *corpus) runInput(name string, text []byte, workDir string) (blocks, error) {
	fuzz := filepath.Join(workDir, "testdata", "fuzz")
	defer os.RemoveAll(fuzz)
	if err := write(filepath.Join(fuzz, c.target), name, text); err != nil {
		return nil, err
	}
	return c.pkg.run(workDir, "^"+c.target+"$/^"+name+"$")
}

// write saves an input, creating dir if needed.
func write(dir, name string, text []byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name), text, 0o644)
}
