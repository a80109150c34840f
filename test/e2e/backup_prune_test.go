//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	pruneWarning = "old snapshots were not pruned"
	// timedRestic gives each snapshot the time $AT.
	timedRestic = `restic() { if [ "$1" = backup ]; then set -- "$@" --time "$AT"; fi; command restic "$@"; }` + "\n"
)

// newestSnapshot is the time of the last backup.
var newestSnapshot = time.Date(2024, time.June, 15, 23, 30, 0, 0, time.UTC)

// pruneSite runs an hourly script with a local repository.
type pruneSite struct {
	*backupSite
	script, host, repository string
}

func cronJobScript(t *testing.T) string {
	job := harness.RepositoryFile(t, "deploy/helm/backup/backup.yaml")
	return "set -u\n" + regexp.MustCompile(`(?s)- \|\n(.*?\n) +env:`).FindStringSubmatch(job)[1]
}

// forEachHourlyScript runs a test with deploy/backup/restic.sh, and in the soak also with the CronJob's.
func forEachHourlyScript(t *testing.T, test func(*pruneSite)) {
	t.Parallel()
	hostname, err := os.Hostname()
	harness.Must(t, err)
	scripts := map[string]string{hostname: harness.RepositoryFile(t, "deploy/backup/restic.sh")}
	if soak.On {
		scripts["kaasd"] = cronJobScript(t)
	}
	for host, script := range scripts {
		b := harness.RunSingleNode(t, "--log-retention-check-interval-ms=100")
		s := &pruneSite{backupSite: &backupSite{Broker: b, t: t}, script: script, host: host, repository: t.TempDir()}
		home := t.TempDir()
		harness.Must(t, os.Symlink(b.Binary, filepath.Join(home, "kaasd")))
		path := []string{home, harness.Cache("restic", "bin"), os.Getenv("PATH")}
		s.env = []string{
			"HOME=" + home, "PATH=" + strings.Join(path, ":"), "TZ=UTC", "RESTIC_PASSWORD=test", "RESTIC_REPOSITORY=" + s.repository,
			"KAASD_DATA_DIR=" + b.DataDir, "KAASD_BOOTSTRAP_SERVER=" + b.Address,
		}
		s.shell("restic init; kaasd topic create logs --partitions 1")
		test(s)
	}
}

func (s *pruneSite) shellAt(at time.Time, script string) string {
	s.t.Helper()
	return s.shell("AT='" + at.Format(time.DateTime) + "'\n" + timedRestic + script)
}

// seed adds a small snapshot with the script's path, and the broker's salt.key.
func (s *pruneSite) seed(at time.Time, flags string) {
	s.shellAt(at, `copy=$KAASD_DATA_DIR/.linked; mkdir -p "$copy"; cd "$copy"; echo "$AT" >time; cp ../salt.key .; restic backup . `+flags)
}

// times returns those of the snapshots that the flags select, in ascending order.
func (s *pruneSite) times(flags string) (times []time.Time) {
	var snapshots []struct{ Time time.Time }
	harness.Must(s.t, json.Unmarshal([]byte(s.shell("restic snapshots --json "+flags)), &snapshots))
	for _, snapshot := range snapshots {
		times = append(times, snapshot.Time)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

func TestHourlyScriptPrunesOnlyItsOwnSnapshots(t *testing.T) {
	forEachHourlyScript(t, func(s *pruneSite) {
		// Of these, a forget would drop the second: it is neither the oldest nor the last of its hour.
		others := []string{"--host " + s.host}
		if soak.On {
			others = append(others, "--host other --tag kaasd-hourly")
		}
		var foreign []time.Time
		for _, flags := range others {
			for range 3 {
				at := newestSnapshot.AddDate(-2, 0, 0).Add(time.Duration(len(foreign)) * time.Minute)
				s.seed(at, flags)
				foreign = append(foreign, at)
			}
		}
		for round := range 3 {
			s.shell(`kaasd topic trim logs --to latest --yes
				while find "$KAASD_DATA_DIR/logs-0" -name '*.log' -size +1 | grep -q .; do sleep 0.05; done
				head -c 3000000 /dev/urandom | base64 -w 1000 | kaasd topic produce logs`)
			output := s.shellAt(newestSnapshot.Add(time.Duration(round)*time.Minute), s.script)
			if strings.Contains(output, pruneWarning) {
				t.Errorf("the prune has failed:\n%s", output)
			}
		}
		// Newer releases of restic also keep the oldest snapshot.
		kB, err := strconv.Atoi(strings.Fields(s.shell(`du -sk --apparent-size "$RESTIC_REPOSITORY/data"`))[0])
		harness.Must(t, err)
		if kB > 10_000 {
			t.Errorf("%s: the repository has %d kB, want at most two of the three rounds of 4 MB", s.host, kB)
		}
		got := s.times("")
		if !cmp.Equal(got[:len(foreign)], foreign) || len(got) > len(foreign)+2 {
			t.Errorf("%s: got the snapshots %v, want %v and at most two of the script", s.host, got, foreign)
		}
		restored := s.shell("restic restore latest --target data; kaasd storage verify data")
		if !strings.Contains(restored, "4000 records") {
			t.Errorf("%s: got %q, want the last round's 4000 records", s.host, restored)
		}
	})
}

func TestHourlyScriptKeepsHoursDaysAndMonths(t *testing.T) {
	soak.Only(t)
	forEachHourlyScript(t, func(s *pruneSite) {
		own := "--host " + s.host + " --tag kaasd-hourly"
		want := []time.Time{newestSnapshot}
		seed := func(at time.Time, kept bool) {
			s.seed(at, own)
			if kept {
				want = append(want, at)
			}
		}
		for hours := 1; hours < 24; hours++ {
			seed(newestSnapshot.Add(time.Duration(-hours)*time.Hour), true)
		}
		seed(newestSnapshot.Add(-25*time.Hour), false)
		for days := 1; days <= 30; days++ {
			seed(newestSnapshot.AddDate(0, 0, -days), days < 30)
		}
		for months := 2; months <= 12; months++ { // the daily ones include the last of May
			seed(newestSnapshot.AddDate(0, -months, 0), months < 12)
		}
		s.shellAt(newestSnapshot, s.script)
		slices.SortFunc(want, time.Time.Compare)
		if diff := cmp.Diff(s.times(own), want); diff != "" {
			t.Errorf("%s (-got +want):\n%s", s.host, diff)
		}
	})
}

func TestHourlyScriptOutlivesAFailedPrune(t *testing.T) {
	soak.Only(t)
	forEachHourlyScript(t, func(s *pruneSite) {
		prune := harness.Command(harness.Cache("restic", "bin", "restic"), "prune")
		prune.Env = s.env
		killed, err := harness.Start(prune)
		harness.Must(t, err)
		for locks := []string(nil); len(locks) == 0; time.Sleep(time.Millisecond) {
			if killed.Exited() {
				t.Fatalf("the prune has ended without a lock:\n%s", killed.Output())
			}
			locks, err = filepath.Glob(s.repository + "/locks/" + strings.Repeat("?", 64))
			harness.Must(t, err)
		}
		killed.Kill()
		s.shellAt(newestSnapshot, s.script)

		address := harness.FreeAddress()
		store, err := harness.Start(harness.Command(harness.Cache("rclone", "bin", "rclone"),
			"serve", "restic", "--config", os.DevNull, "--append-only", "--addr", address, s.repository))
		harness.Must(t, err)
		defer store.Kill()
		harness.Must(t, store.WaitForOutput("Serving restic"))
		s.env = append(s.env, fmt.Sprintf("RESTIC_REPOSITORY=rest:http://%s/", address))
		s.shellAt(newestSnapshot.Add(time.Minute), s.script)
		output := s.shellAt(newestSnapshot.Add(2*time.Minute), s.script)
		if !strings.Contains(output, "marked as uploaded") || !strings.Contains(output, pruneWarning) {
			t.Errorf("%s: got %s\nwant a complete backup and a warning", s.host, output)
		}
		if got := s.times(""); len(got) != 3 {
			t.Errorf("%s: got the snapshots %v, want all three", s.host, got)
		}
		s.shell("restic check")
	})
}
