//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestBackupJobOutlivesALostVolume(t *testing.T) {
	t.Parallel()
	const resticRestore = `restic restore latest --target "$KAASD_DATA_DIR"`
	const resticState = `find "$RESTIC_REPOSITORY/snapshots" -type f | sort`
	backups := filepath.Join(harness.Root(), "deploy/backup")
	rclone := func(action string) string { return backups + "/rclone.sh " + action + ` "$BUCKET"` }
	// damage makes the salt.key of the latest backup unreadable.
	for name, job := range map[string]struct{ init, save, restore, state, damage string }{
		"restic.sh": {"restic init", backups + "/restic.sh", resticRestore, resticState, `rm -r "$RESTIC_REPOSITORY"/data/*`},
		"CronJob":   {"restic init", cronJobScript(t), resticRestore, resticState, `rm -r "$RESTIC_REPOSITORY"/data/*`},
		"rclone.sh": {
			rclone("init"), rclone("save"), rclone("init") + "\n" + rclone("restore"),
			`find "$BUCKET" -type f -exec cksum {} + | sort`, `rm "$BUCKET/$(cat "$BUCKET/latest")/salt.key"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// With this setting, the empty broker has the ID of the lost one.
			b := harness.RunSingleNode(t, "--cluster-id=MkU3OEVBNTcwNTJENDM2Qg")
			home := t.TempDir()
			harness.Must(t, os.Symlink(b.Binary, filepath.Join(home, "kaasd")))
			path := []string{home, harness.Cache("restic", "bin"), harness.Cache("rclone", "bin"), os.Getenv("PATH")}
			s := &backupSite{Broker: b, t: t, env: []string{
				"HOME=" + home, "PATH=" + strings.Join(path, ":"), "KAASD_DATA_DIR=" + b.DataDir, "KAASD_BOOTSTRAP_SERVER=" + b.Address,
				"RESTIC_PASSWORD=test", "RESTIC_REPOSITORY=" + home + "/restic", "RCLONE_CONFIG=" + os.DevNull, "BUCKET=" + home + "/bucket",
			}}
			wantRefusal := func(when string) {
				t.Helper()
				before := s.shell(job.state)
				cmd := harness.Command("/bin/sh", "-ec", job.save)
				cmd.Dir, cmd.Env = home, s.env
				if output, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(output), "nothing was uploaded") {
					t.Errorf("%s: got %v and %s, want a refusal", when, err, output)
				}
				if after := s.shell(job.state); after != before {
					t.Errorf("%s: got the backups\n%s\nwant\n%s", when, after, before)
				}
			}
			loseVolume := func() {
				s.Kill()
				harness.Must(t, os.RemoveAll(s.DataDir))
			}

			s.shell(job.init + "\nkaasd topic create orders --partitions 1; seq 3 | kaasd topic produce orders\n" + job.save)
			loseVolume()
			harness.Must(t, s.Start())
			wantRefusal("with an empty broker")
			if got := s.lastBackup("uploaded"); got != 0 {
				t.Errorf("got the upload time %f, want none, so that the alert fires", got)
			}
			loseVolume()
			s.shell(job.restore)
			harness.Must(t, s.Start())
			if got := s.shell("kaasd topic consume orders --max-records 3"); !strings.Contains(got, "1\n2\n3") {
				t.Errorf("got %q after the restore, want three records", got)
			}
			s.shell(job.save)
			s.shell(job.damage)
			wantRefusal("with a damaged backup")
		})
	}
}
