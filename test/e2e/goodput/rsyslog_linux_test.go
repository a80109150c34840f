//go:build e2e

package goodput

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const (
	daemons      = 30
	backlogLines = 4000
	laterLines   = 110 // one a second
	daemonLines  = backlogLines + laterLines
	lineBytes    = 1000
)

// Besides the login, the action has its defaults. After a timeout, it then drops new lines for 30 s.
const rsyslogConfig = `global(workDirectory=%q)
module(load="imfile")
module(load="omkafka")
template(name="line" type="string" string="%%msg%%")
input(type="imfile" file=%q tag="app")
if $inputname == "imfile" then action(type="omkafka" broker=[%q] topic=%q template="line" confParam=[
  "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=%[4]s", "sasl.password=%[4]s"])
`

// librdkafka sends its whole backlog if the sockets take it, and the 60 s of each request run while those before
// it wait. The runs mostly wait, so they overlap.
func TestThrottledRsyslogFleet(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	// These are the defaults of Ethernet and Linux. Whatever the broker does, a client's own kernel takes 4 MB
	// with loopback's packets of 64 KiB, and up to half of that with BBR.
	harness.Run(t, harness.Command("sh", "-ec", `PATH=$PATH:/usr/sbin:/sbin
		ip link set lo mtu 1500
		ip route change local 127.0.0.1 dev lo table local congctl cubic`))
	runs := []struct {
		name, limit string
		start       starter
		missing     int
	}{
		{name: "apache", limit: "quota", start: runKafka},
		{name: "tenant", limit: "tenant", start: runSingleNode},
		{name: "quota", limit: "quota", start: runSingleNode},
	}
	var running sync.WaitGroup
	for i := range runs {
		r := &runs[i]
		running.Go(func() {
			t.Run(r.name, func(t *testing.T) {
				f := producers("rsyslog", r.limit)
				r.missing = shipLogs(t, r.start(t, nearby, []fleet{f}), f)
			})
		})
	}
	running.Wait()
	// A request waits for two rounds of the fleet, which is 59 of its 60 s, so a few daemons can time out on either
	// broker. Kafka has lost up to 155 lines that way, and 0.10.0 loses about 1,000.
	allowed := max(runs[0].missing, 155)
	for _, r := range runs[1:] {
		if r.missing > allowed {
			t.Errorf("%s: %d lines are missing, want at most Kafka's %d", r.name, r.missing, allowed)
		}
	}
}

// shipLogs runs the daemons of f, and returns how many lines the topic lacks once it has stopped growing.
func shipLogs(t *testing.T, to target, f fleet) (missing int) {
	harness.CreateTopic(t, []string{to.plain}, f.name(), 3, nil)
	appendLines := func(file *os.File, first, count int) {
		var text strings.Builder
		for i := range count {
			fmt.Fprintln(&text, numberOf(first+i)+strings.Repeat("x", lineBytes-numberBytes))
		}
		_, err := file.WriteString(text.String())
		harness.Must(t, err)
	}
	var files []*os.File
	for d := range daemons {
		file, err := os.Create(filepath.Join(t.TempDir(), "app.log"))
		harness.Must(t, err)
		defer file.Close()
		appendLines(file, d*daemonLines, backlogLines)
		files = append(files, file)
	}
	for _, file := range files {
		runRsyslog(t, file.Name(), to, f)
	}
	for line := range laterLines {
		time.Sleep(time.Second)
		for d, file := range files {
			appendLines(file, d*daemonLines+backlogLines+line, 1)
		}
	}

	admin := kadm.NewClient(newClient(t, to))
	for before, stored := int64(-1), int64(0); stored > before; {
		time.Sleep(20 * time.Second) // longer than a mute
		ends, err := admin.ListEndOffsets(t.Context(), f.name())
		harness.Must(t, err)
		before, stored = stored, 0
		ends.Each(func(end kadm.ListedOffset) { stored += end.Offset })
	}
	o := &outcome{distinct: map[string]bool{}}
	o.addStored(t, to, f.name())
	missing = o.missing(daemons * daemonLines)
	t.Logf("%d of %d lines are missing, and %d are stored twice", missing, daemons*daemonLines, o.copies)
	return missing
}

// runRsyslog ships a file until the test ends.
func runRsyslog(t *testing.T, file string, to target, f fleet) {
	libraries, err := filepath.Glob(harness.Cache("rsyslog/usr/lib/*-linux-gnu"))
	harness.Must(t, err)
	if len(libraries) == 0 {
		t.Fatal("rsyslog is missing; run scripts/install-soak.sh")
	}
	dir := filepath.Dir(file)
	config := writeFile(t, "rsyslog.conf", fmt.Sprintf(rsyslogConfig, dir, file, to.login, f.name()))
	cmd := harness.Command(harness.Cache("rsyslog/usr/sbin/rsyslogd"), "-n", "-iNONE", "-f", config, "-M", libraries[0]+"/rsyslog")
	cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+libraries[0])
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(func() {
		if p.Exited() {
			t.Errorf("rsyslog exited early:\n%s", p.Tail())
		}
		p.Kill()
	})
}
