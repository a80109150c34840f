//go:build e2e

package goodput

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

var anotherContinent = link.Options{RoundTrip: 150 * time.Millisecond}

func across(l *link.Link) site { return site{link.FreeAddress, l.Command} }

// One patient producer shares the quota, and must keep its turn.
func TestGoodputOfDistantImpatientProducers(t *testing.T) {
	if !sandbox.Enter(t) {
		return
	}
	impatient := producers("kafka-go", "quota")
	patient := producers("java", "none")
	patient.size = 1
	patient.beside = &impatient
	fleets := []fleet{impatient, patient}
	check(t, fleets, measure(t, runSingleNode(t, across(link.New(t, anotherContinent)), fleets), fleets))
}

func TestGoodputOfAllLibrariesAtADistance(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	all := libraries()
	for _, tt := range []struct {
		name, limit         string
		start               starter
		libraries, settings []string
	}{
		{"user-model", "quota", runSingleNode, all, nil},
		{"kafka-model", "quota", runSingleNode, all, []string{"--quota-model=kafka"}},
		{"tenant", "tenant", runSingleNode, all, nil},
		// Together, these two saturate two cores.
		{"cluster-1", "tenant", runClusterWithTLS, all[:(len(all)+1)/2], nil},
		{"cluster-2", "tenant", runClusterWithTLS, all[(len(all)+1)/2:], nil},
		{"apache", "quota", runKafka, all, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var fleets []fleet
			for _, library := range tt.libraries {
				fleets = append(fleets, producers(library, tt.limit))
			}
			outcomes := measure(t, tt.start(t, across(link.New(t, anotherContinent)), fleets, tt.settings...), fleets)
			if tt.name != "apache" { // its figures are for the benchmarks
				check(t, fleets, outcomes)
			}
		})
	}
}

// franz-go has a longer timeout than kafka-go, which only a larger fleet keeps reaching.
func TestGoodputOfALargeDistantFleet(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	far := link.New(t, link.Options{RoundTrip: 220 * time.Millisecond, Loss: 0.001})
	fleets := []fleet{producers("franz-go", "quota")}
	fleets[0].size = 2 * clients
	check(t, fleets, measure(t, runSingleNode(t, across(far), fleets), fleets))
}

// The times are for the benchmarks.
func TestOneDistantClient(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	far := link.New(t, link.Options{RoundTrip: 80 * time.Millisecond})
	f := producers("franz-go", "none")
	for _, b := range comparedBrokers {
		t.Run(b.name, func(t *testing.T) { writeAndRead(t, far, b.start(t, across(far), []fleet{f}, b.settings...), f, "t") })
	}
}

// Another tenant's connections have taken socket buffers, and stay open.
func TestOneDistantClientAfterAFleet(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	far := link.New(t, link.Options{RoundTrip: 80 * time.Millisecond})
	f, earlier := producers("franz-go", "none"), producers("earlier", "none")
	to := runSingleNode(t, across(far), []fleet{f, earlier})
	wrote, read := writeAndRead(t, far, to, f, "before")
	leaveDistantFleet(t, to, far, earlier)
	// With its initial buffer, the producer would take ten times as long.
	if wroteLater, readLater := writeAndRead(t, far, to, f, "after"); wroteLater > 2*wrote || readLater > 2*read {
		t.Errorf("took %v to write and %v to read, want at most twice %v and %v", wroteLater, readLater, wrote, read)
	}
}

// writeAndRead lets one franz-go producer write 30 MB across a link, and one consumer read them.
func writeAndRead(t *testing.T, far *link.Link, to target, f fleet, topic string) (writing, reading time.Duration) {
	const total = 3000
	harness.CreateTopic(t, []string{to.plain}, topic, 3, nil)
	var all []*kgo.Record
	for i := range total {
		all = append(all, &kgo.Record{Value: numberedValue(i, recordBytes)})
	}
	start := time.Now()
	harness.Must(t, dialAcross(t, far, to, f, kgo.DefaultProduceTopic(topic)).ProduceSync(t.Context(), all...).FirstErr())
	writing = time.Since(start)
	read := &outcome{distinct: map[string]bool{}}
	for consumer := dialAcross(t, far, to, f, kgo.ConsumeTopics(topic)); len(read.distinct)+read.copies < total; {
		fetches := consumer.PollFetches(t.Context())
		harness.Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { read.add(string(r.Value[:numberBytes])) })
	}
	reading = time.Since(start) - writing
	t.Logf("written in %.1f s, read in %.1f s", writing.Seconds(), reading.Seconds())
	if missing := read.missing(total); missing > 0 {
		t.Errorf("%d records are missing, want none", missing)
	}
	return writing, reading
}

// The requests of one fleet can fill kaasd's memory for Produce.
var comparedBrokers = []struct {
	name     string
	start    starter
	settings []string
}{
	{"kaasd", runSingleNode, nil},
	{"apache", runKafka, nil},
	{"apache-tuned", runKafka, []string{"socket.send.buffer.bytes=-1", "socket.receive.buffer.bytes=-1"}},
}
