// Command flakes repeats the tests that use virtual time (testing/synctest), and prints how often
// each ran and failed. Goroutines that wake at the same virtual instant run in any order, so a
// test that depends on that order fails only now and then.
//
//	go run ./scripts/flakes [-runs 100] [-budget 1m] [-run REGEXP] PACKAGE...
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// A round runs a test once with each of these values of GOMAXPROCS.
const (
	cpuList      = "1,2,8"
	runsPerRound = 3
)

var (
	runs   = flag.Int("runs", 100, "minimum number of runs of a test that fits the budget")
	budget = flag.Duration("budget", time.Minute, "CPU time after which a test is not repeated")
	only   = flag.String("run", "", "regular expression that selects tests")
)

// goPackage is a part of the output of "go list -json".
type goPackage struct {
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := run(flag.Args()); err != nil {
		log.Fatal(err)
	}
}

func run(patterns []string) error {
	selected, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	packages, err := listPackages(patterns)
	if err != nil {
		return err
	}
	var failures []error
	found := 0
	for _, p := range packages {
		tests, err := virtualTimeTests(p.Dir, slices.Concat(p.TestGoFiles, p.XTestGoFiles))
		if err != nil {
			return err
		}
		tests = slices.DeleteFunc(tests, func(name string) bool { return !selected.MatchString(name) })
		if len(tests) > 0 {
			found += len(tests)
			failures = append(failures, repeatPackage(p, tests))
		}
	}
	if found == 0 {
		return errors.New("no selected test uses virtual time (name packages, such as ./...)")
	}
	return errors.Join(failures...)
}

func listPackages(patterns []string) ([]goPackage, error) {
	list := exec.Command("go", append([]string{"list", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles"}, patterns...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := decoder.Decode(&p); err == io.EOF {
			return packages, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages = append(packages, p)
	}
}

// repeatPackage gives each test its own process, so that a panic ends the runs of only one.
func repeatPackage(p goPackage, tests []string) error {
	dir, err := os.MkdirTemp("", "flakes")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "test")
	if out, err := exec.Command("go", "test", "-c", "-o", binary, p.ImportPath).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", p.ImportPath, err, out)
	}
	var failures []error
	for _, name := range tests {
		r := repetition{binary: binary, dir: p.Dir, test: name}
		r.repeat()
		fmt.Printf("%s\t%s\t%d passed\t%d failed\t%.2f s\n", p.ImportPath, name, r.passed, r.failed, r.cpu.Seconds())
		if r.failure != nil {
			fmt.Fprintf(os.Stderr, "%s\n", r.failure)
			failures = append(failures, fmt.Errorf("FAIL %s %s", p.ImportPath, name))
		}
	}
	return errors.Join(failures...)
}

// repetition is the runs of one test.
type repetition struct {
	binary, dir, test string

	passed, failed int
	cpu            time.Duration
	failure        []byte // the output of the last process that failed
}

// repeat estimates from the finished rounds how many more fit the budget.
func (r *repetition) repeat() {
	wanted := (*runs + runsPerRound - 1) / runsPerRound
	for done, next := 0, 1; next > 0; {
		r.runRounds(next)
		done += next
		affordable := (*budget - r.cpu) / max(r.cpu/time.Duration(done), 1)
		next = min(wanted-done, int(affordable))
	}
}

func (r *repetition) runRounds(n int) {
	c := exec.Command(r.binary, "-test.run=^"+r.test+"$", "-test.cpu="+cpuList, "-test.count="+strconv.Itoa(n),
		"-test.v", "-test.timeout=30m")
	c.Dir = r.dir
	out, err := c.CombinedOutput()
	if c.ProcessState != nil {
		r.cpu += c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	}
	r.passed += bytes.Count(out, []byte("\n--- PASS: "+r.test+" ("))
	if err != nil {
		r.failed += max(1, bytes.Count(out, []byte("\n--- FAIL: "+r.test+" ("))) // a crash prints no such line
		r.failure = fmt.Appendln(routineLines.ReplaceAll(out, nil), err)
	}
}

// routineLines matches what -test.v prints about runs that pass.
var routineLines = regexp.MustCompile(`(?m)^ *(=== |--- PASS|--- SKIP).*\n`)
