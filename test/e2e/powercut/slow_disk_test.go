//go:build e2e && linux

package powercut

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
)

// maxLoss is the age of the oldest record that a topic may lose with log.flush=interval. The disk sets
// the pace, not the CPU.
var maxLoss = map[string]time.Duration{slowdisk.Quiet: 2 * time.Second, slowdisk.Busy: 3 * time.Second}

// logEnds is where the partitions ended at some time.
type logEnds struct {
	at      time.Time
	offsets kadm.ListedOffsets
}

func TestPowerCutWhileATeamOutrunsTheDisk(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		for name, teams := range map[string]slowdisk.Teams{
			"1 partition":    {Partitions: 1, Writers: []string{slowdisk.Busy}},
			"200 partitions": {Partitions: 200, Writers: []string{slowdisk.Busy}},
			"Java":           {Partitions: 32},
		} {
			for _, flush := range []string{"", "interval"} {
				t.Run(cmp.Or(flush, "default")+"/"+name, func(t *testing.T) {
					disk := slowdisk.Mount(t, kind)
					n := newNode(t, binary, &volume{disk.Volume}, flush, slowdisk.PoolFlags(t)...)
					n.Run(t)
					teams.Address = n.Address
					teams.CreateTopics(t)
					n.cutBesideBackfill(disk, teams)
					n.checkAllTeamsWrite(teams)
					n.stopAndVerify()
				})
			}
		}
	})
}

// cutBesideBackfill lets Java be the neighbor if teams has no writer.
func (n *node) cutBesideBackfill(disk *slowdisk.Disk, teams slowdisk.Teams) {
	t := n.t
	disk.Slow()
	stopJava := func() {}
	if teams.Writers == nil {
		stopJava = n.startJavaBackfill()
	}
	const seconds = 15
	before := n.bytesOf("*/*.log")
	load := teams.Start(t)
	admin := kadm.NewClient(newClient(t, n.Address))
	var history []logEnds
	for end := time.Now().Add(seconds*time.Second + rand.N(time.Second)); time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
		history = append(history, n.logEnds(admin))
	}
	if rate := (n.bytesOf("*/*.log") - before) / seconds; rate < slowdisk.BytesPerSecond/2 {
		t.Errorf("the teams wrote only %d bytes/s, so the cut tests nothing (is the machine idle?)", rate)
	}
	cut := time.Now()
	disk.CutPower() // before the kill, which would let the running syncs finish
	responses := load.Stop(t)
	stopJava()
	n.restorePower(disk)
	harness.Must(t, n.Start())

	kept := n.logEnds(kadm.NewClient(newClient(t, n.Address))).offsets
	for topic, limit := range maxLoss {
		records, age := lossOf(kept[topic], history, cut)
		t.Logf("%s lost %d records, the oldest from %.2f s before the cut", topic, records, age.Seconds())
		if n.isDurable() && records > 0 {
			t.Errorf("%s lost records that consumers could read", topic)
		}
		if age > limit {
			t.Errorf("%s lost a record that was %v old, want at most %v", topic, age, limit)
		}
	}
	acked := 1 // by CreateTopics
	for _, r := range responses[slowdisk.Durable] {
		if r.At.Before(cut) {
			acked++
		}
	}
	if got := len(n.readCommitted(slowdisk.Durable, 0)); got < acked {
		t.Errorf("the topic with flush.messages=1 has %d records, want the %d that were acknowledged", got, acked)
	}
	if n.isDurable() {
		n.checkReportsNoLoss(slowdisk.Busy)
	}
}

func (n *node) logEnds(admin *kadm.Client) logEnds {
	at := time.Now()
	offsets, err := admin.ListEndOffsets(n.t.Context(), slowdisk.Quiet, slowdisk.Busy)
	harness.Must(n.t, err)
	harness.Must(n.t, offsets.Error())
	return logEnds{at, offsets}
}

// lossOf returns how many records the partitions have lost, and the age of the oldest at the cut.
func lossOf(kept map[int32]kadm.ListedOffset, history []logEnds, cut time.Time) (records int64, age time.Duration) {
	for _, p := range kept {
		var lost int64
		for _, ends := range history {
			lost = max(0, ends.offsets[p.Topic][p.Partition].Offset-p.Offset)
			if lost > 0 {
				age = max(age, cut.Sub(ends.at))
			}
		}
		records += lost
	}
	return records, age
}

// startJavaBackfill runs kafka-producer-perf-test.sh at full speed. stop checks that it had no error.
func (n *node) startJavaBackfill() (stop func()) {
	t := n.t
	payload := filepath.Join(t.TempDir(), "payload")
	harness.Must(t, os.WriteFile(payload, make([]byte, 10_000), 0o600))
	java, err := harness.Start(harness.Tool("ProducerPerformance", "--bootstrap-server", n.Address, "--topic", slowdisk.Busy,
		"--num-records", "1000000", "--throughput", "-1", "--payload-file", payload,
		"--command-property", "client.id="+slowdisk.Busy, "batch.size=262144"))
	harness.Must(t, err)
	t.Cleanup(java.Kill)
	harness.Must(t, java.WaitForOutput("records sent"))
	return func() {
		if java.Exited() || strings.Contains(java.Output(), "Exception") {
			t.Error("the backfill has ended or had an error")
		}
		java.Kill()
		t.Log(java.Tail())
	}
}

// checkAllTeamsWrite waits until every partition has grown.
func (n *node) checkAllTeamsWrite(teams slowdisk.Teams) {
	admin := kadm.NewClient(newClient(n.t, n.Address))
	before := n.logEnds(admin).offsets
	teams.Writers = []string{slowdisk.Busy}
	load := teams.Start(n.t)
	defer load.Stop(n.t)
	harness.Eventually(n.t, func() (err error) {
		n.logEnds(admin).offsets.Each(func(p kadm.ListedOffset) {
			if p.Offset <= before[p.Topic][p.Partition].Offset {
				err = fmt.Errorf("%s-%d still ends at %d", p.Topic, p.Partition, p.Offset)
			}
		})
		return err
	})
}
