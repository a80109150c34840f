//go:build e2e

package goodput

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
	"kaasd/test/harness/link"
)

// kafka stands for Apache Kafka where the path of a kaasd binary is expected.
const kafka = "kafka"

// trial is a row of the table of links with its numbers.
type trial struct {
	tableRow
	path          link.Options
	size, backlog int // the clients, and the records of each

	label    string        // of a fixed row
	timeout  time.Duration // if set, it replaces the library's
	restarts int           // further devices, which are killed while they wait, and start again
	longest  time.Duration // if set, the fleet must lose nothing, and finish in that time
	hopeless bool          // no broker could store its records, so only the broker is checked
}

func (x trial) name() string { return cmp.Or(x.label, strings.Join(x.columns(), "_")) }

// rate returns the bytes per second that the link and the limit allow the whole fleet.
func (x trial) rate() float64 {
	bytes := cmp.Or(x.path.Mbit, 1000) * 1e6 / 8
	if x.path.Separate {
		bytes *= float64(x.size)
	}
	if x.limit != "none" {
		return min(bytes, rate)
	}
	return bytes
}

// needed returns the time that the backlog takes at that rate.
func (x trial) needed() time.Duration {
	return time.Duration(float64(x.size*x.backlog*recordBytes) / x.rate() * float64(time.Second))
}

// fleet adds calls to the backlog if it has a limit. Each open connection gets one request through before it is
// muted, so only a further call is sure to wait. An earlier call lets the buffers grow before a late limit.
func (x trial) fleet() fleet {
	f := fleet{library: x.library, direction: "backlog", limit: x.limit, size: x.size, backlogs: []int{x.backlog}}
	f.patience = 2*time.Minute + 3*x.needed() // franz-go never gives up
	f.timeout = x.timeout
	if x.neighbor == sibling || x.neighbor == steady {
		f.pool = application.pool
	}
	if x.limit != "none" {
		f.backlogs = append(f.backlogs, (x.backlog+3)/4)
	}
	if x.limit == "late" {
		f.limit = "none"
		f.backlogs = slices.Insert(f.backlogs, 0, (x.backlog+1)/2)
	}
	return f
}

// application has the user of a neighbor in the fleet's tenant.
var application = fleet{tenant: "application", pool: "site", limit: "none"}

// result is what one broker has made of a trial.
type result struct {
	records, missing, copies int
	took                     time.Duration
	quietP99                 time.Duration
	peak, memory             int64 // in bytes, of the broker and its sockets, and its memory.limit
	unanswered               error // why the broker did not answer afterwards
}

func (x trial) run(t *testing.T, binary string) result {
	f := x.fleet()
	to, stopBroker := x.start(t, binary, f)
	defer stopBroker()
	harness.CreateTopic(t, []string{to.plain}, f.name(), f.partitions(), nil)
	watching, stopWatching := context.WithCancel(t.Context())
	defer stopWatching()
	peak := make(chan int64, 1)
	go func() { peak <- watchMemory(watching, to) }()
	quietUser := ""
	if x.neighbor == sibling {
		quietUser = application.user()
	}
	stopQuiet := writeSteadily(t, to, quietUser)
	stopFast := func() {}
	switch x.neighbor {
	case fast:
		stop := runFastFleet(t, to)
		stopFast = func() {
			if err := stop(); err != nil && binary != kafka { // Kafka can run out of memory, which its row shows
				t.Errorf("the fast fleet: %v", err)
			}
		}
	case steady:
		stopFast = runSteadyProducers(t, to, application)
	}

	admin := kadm.NewClient(newClient(t, to))
	f.between = func(next int) { // waits for half of the previous call
		sent := f
		sent.backlogs = f.backlogs[:next]
		awaitRecords(t, admin, f.name(), sent.records()-f.size*f.backlogs[next-1]/2)
		if x.limit != "late" || next > 1 {
			return
		}
		if err := f.setQuota(t.Context(), admin); err != nil {
			t.Errorf("set the quota: %v", err)
		}
	}
	awaitRestarted := x.restartDevices(t, to, f)
	o, err := f.runAlone(to)
	harness.Must(t, err)
	restarted, theirs := awaitRestarted()
	r := result{took: time.Since(o.start), memory: x.memory << 20}
	latencies := stopQuiet(o.start.Add(-time.Second), time.Now())
	stopFast()
	stopWatching()
	r.peak = <-peak
	// A fleet can overwhelm a broker for good. Its records then count as missing, because no consumer gets them.
	unanswered := ping(t, to)
	add := func(f fleet, o *outcome) {
		if unanswered == nil {
			o.addStored(t, to, f.name())
		}
		r.records += f.records()
		r.missing += o.missing(f.records())
		r.copies += o.copies
	}
	add(f, o)
	if theirs != nil {
		add(restarted, theirs)
	}
	r.unanswered = unanswered
	r.quietP99 = latencies[len(latencies)*99/100]
	t.Logf("%s: %d x %d records need %.0f s: %.0f s, %d missing, %d copies of %d; quiet p99 %v; peak %d MiB; %d errors %.100q",
		t.Name(), x.size, x.backlog, x.needed().Seconds(), r.took.Seconds(), r.missing, r.copies, r.records,
		r.quietP99.Round(time.Millisecond), r.peak>>20, len(o.errors), o.errors[:min(len(o.errors), 1)])
	if unanswered != nil {
		t.Logf("%s no longer answers: %v", t.Name(), unanswered)
	}
	return r
}

func ping(t *testing.T, to target) error {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	_, err := kadm.NewClient(newClient(t, to)).ListTopics(ctx)
	return err
}

// start runs the broker with the fleet's listener, limit and link.
func (x trial) start(t *testing.T, binary string, f fleet) (to target, stop func()) {
	from := nearby
	if x.path != (link.Options{}) {
		from = across(link.New(t, x.path))
	}
	address := from.freeAddress()
	from.freeAddress = func() string { return address }
	flags := []string{fmt.Sprintf("--memory-limit=%dMiB", x.memory), "--log-retention-check-interval-ms=1000"}
	properties := []string{"log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=0"}
	caFile := ""
	if x.listener == secure {
		ca := certificatetest.NewAuthority(t, "fleets")
		caFile = writeFile(t, "ca.pem", string(ca.Cert))
		flags = append(flags, "--listener-security-protocol-map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_SSL")
		flags = append(flags, tlsFlags(t, ca, address)...)
		pair := issueFor(t, ca, address)
		properties = append(properties,
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_SSL",
			"ssl.keystore.type=PEM", "ssl.keystore.location="+writeFile(t, "broker.pem", string(pair.Key)+string(pair.Cert)))
	}
	fleets := []fleet{f, application}
	if binary == kafka {
		// These let Kafka fit into the same memory, as in the tests of a container. Its defaults need several times as much.
		jvm := []string{fmt.Sprintf("-Xmx%dm", x.memory*3/8), "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}
		properties = append(properties, "log.cleaner.dedupe.buffer.size=2097152", "socket.request.max.bytes=8388608",
			fmt.Sprint("queued.max.request.bytes=", x.memory<<20/16))
		to = runKafkaWith(t, jvm, from, fleets, properties...)
		stop = func() {} // its subtest ends next
	} else {
		to = runBinary(t, binary, from, fleets, flags...)
		stop = func() { harness.Must(t, to.process.Stop()) }
	}
	to.caFile = caFile
	return to, stop
}

// awaitRecords returns once the topic has that many, or after two minutes, when the fleet has lost them.
func awaitRecords(t *testing.T, admin *kadm.Client, topic string, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for ctxtime.Sleep(ctx, 100*time.Millisecond) {
		ends, _ := admin.ListEndOffsets(ctx, topic)
		if ends[topic][0].Offset >= int64(count) {
			return
		}
	}
}

var (
	anonymousMemory = regexp.MustCompile(`RssAnon:\s+(\d+) kB`)
	socketMemory    = regexp.MustCompile(`skmem:\(r(\d+),.*,f(\d+),w(\d+),`)
)

// watchMemory returns the most that a broker and its sockets have held at once. It needs no cgroup, which a sandbox
// cannot offer with version 2.
func watchMemory(ctx context.Context, to target) (peak int64) {
	sum := func(pattern *regexp.Regexp, text []byte) (total int64) {
		for _, match := range pattern.FindAllSubmatch(text, -1) {
			for _, digits := range match[1:] {
				n, _ := strconv.ParseInt(string(digits), 10, 64)
				total += n
			}
		}
		return total
	}
	for ctxtime.Sleep(ctx, 500*time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", to.process.PID()))
		sockets, err := exec.Command("ss", "-Htmn", "src", to.plain, "or", "src", to.login).Output()
		if resident, buffers := sum(anonymousMemory, status)<<10, sum(socketMemory, sockets); err == nil && resident > 0 {
			peak = max(peak, resident+buffers)
		}
	}
	return peak
}

// checkBroker checks what must hold even if the fleet times out.
func (r result) checkBroker(t *testing.T) {
	t.Helper()
	if r.unanswered != nil {
		t.Error("the broker must answer after the fleet has gone")
	}
	if r.peak == 0 || r.peak > r.memory {
		t.Errorf("the broker and its sockets held %d MiB, want some, and at most %d", r.peak>>20, r.memory>>20)
	}
	// A request that waits behind a fleet takes several seconds. A busy machine causes less.
	if most := 2 * time.Second; r.quietP99 > most {
		t.Errorf("the quiet team's p99 is %v, want at most %v", r.quietP99, most)
	}
}
