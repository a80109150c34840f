//go:build e2e && linux

package kubelet

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"kaasd/test/harness"
)

const javaTopic = "events"

// javaProducer runs testdata/DefaultProducer.java. Unlike Go, a JVM caches addresses.
type javaProducer struct {
	s       *site
	process *harness.Process
	input   io.WriteCloser

	parsed      int // bytes of the output
	acked       [partitions]int64
	longestWait time.Duration // since the last awaitProgress
	address     string        // the result of the last lookup
}

func (s *site) startJavaProducer() *javaProducer {
	count := strconv.Itoa(partitions)
	s.Await(asShop("topic create " + javaTopic + " --if-not-exists --partitions " + count))
	source := s.root + "/test/e2e/kubelet/testdata/DefaultProducer.java"
	cmd := harness.Java(harness.KafkaClassPath(), source, "shop.properties", javaTopic, count)
	input, err := cmd.StdinPipe()
	harness.Must(s.t, err)
	process, err := harness.Start(cmd)
	harness.Must(s.t, err)
	s.t.Cleanup(process.Kill)
	return &javaProducer{s: s, process: process, input: input}
}

// parse reads the new lines of the output. Each record must be stored once and in order.
func (j *javaProducer) parse() {
	output := j.process.Output()
	end := strings.LastIndex(output, "\n") + 1
	for line := range strings.Lines(output[j.parsed:end]) {
		switch fields := strings.Fields(line); {
		case strings.HasPrefix(line, "error "):
			j.s.t.Fatalf("Java: %s", line)
		case strings.HasPrefix(line, "resolved "):
			j.address = fields[2]
		case strings.HasPrefix(line, "acked "):
			var partition, offset, number, millis int64
			_, err := fmt.Sscanf(line, "acked %d %d %d %d", &partition, &offset, &number, &millis)
			harness.Must(j.s.t, err)
			if want := j.acked[partition]; offset != want || number != want {
				j.s.t.Fatalf("Java: partition %d: got record %d at offset %d, want %d for both", partition, number, offset, want)
			}
			j.acked[partition]++
			j.longestWait = max(j.longestWait, time.Duration(millis)*time.Millisecond)
		}
	}
	j.parsed = end
}

// lookUp returns a host's address. The JVM and CoreDNS then keep it for 30 s each.
func (j *javaProducer) lookUp(host string) string {
	j.address = ""
	_, err := fmt.Fprintln(j.input, host)
	harness.Must(j.s.t, err)
	harness.Must(j.s.t, j.process.WaitUntil(func() bool {
		j.parse()
		return j.address != ""
	}))
	return j.address
}

// awaitProgress waits for ten more acknowledgements from each partition, and returns the longest
// wait for one since the previous call.
func (j *javaProducer) awaitProgress() time.Duration {
	j.parse()
	for partition, before := range j.acked {
		harness.Must(j.s.t, j.process.WaitUntil(func() bool {
			j.parse()
			return j.acked[partition] >= before+10
		}))
	}
	longest := j.longestWait
	j.longestWait = 0
	return longest
}

func (j *javaProducer) stop() {
	harness.Must(j.s.t, j.input.Close())
	harness.Must(j.s.t, j.process.Wait())
	j.parse()
}
