package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// outcome holds the measurements of one attack on both targets.
type outcome struct {
	attack
	sink, broker measurement
}

// ratio returns the broker's p99 latency relative to the sink's. It is only printed: both values
// come from a few samples, so it varies severalfold between runs of a healthy broker.
func (o outcome) ratio() float64 {
	return float64(o.broker.latencies.percentile(99)) / float64(o.sink.latencies.percentile(99))
}

// report prints outcomes and checks them against the limits.
type report struct {
	options
	perConnection int64 // bytes, measured by the silence attack
	errs          []error
}

// add prints a row.
func (r *report) add(o outcome) {
	if r.perConnection == 0 {
		r.heading(o)
	}
	ours, theirs := o.broker.latencies.percentile(99), o.sink.latencies.percentile(99)
	netGrowth := o.broker.rssGrowth - o.broker.Held*r.perConnection
	fmt.Printf("| %s | %s | %d, %d closed | %d | %s | %s | %.1f | %d | %d | %s; rejected: %s |\n", o.name, o.description, o.broker.Dialed, o.broker.Closed,
		o.broker.Held, milliseconds(ours), milliseconds(theirs), o.ratio(),
		o.broker.rssGrowth>>20, netGrowth>>20, o.defense, formatRejections(o.broker.rejections))
	if ours > r.maxLatency {
		r.errs = append(r.errs, fmt.Errorf("%s: p99 latency is %v, which exceeds %v (with the sink, it is %v)", o.name, ours, r.maxLatency, theirs))
	}
	if netGrowth > r.memory {
		r.errs = append(r.errs, fmt.Errorf("%s: RSS grew by %d MiB, excluding connections", o.name, netGrowth>>20))
	}
}

// heading sets perConnection from the first outcome and prints the table header.
func (r *report) heading(o outcome) {
	r.perConnection = defaultConnectionBytes
	if o.name == "silence" && o.broker.Held > 0 {
		r.perConnection = o.broker.rssGrowth / o.broker.Held
		fmt.Printf("%d idle connections: %d bytes of RSS each\n\n", o.broker.Held, r.perConnection)
	}
	fmt.Println("| attack | description | connections | peak open | kaasd p99 | sink p99 | ratio | RSS increase, MiB | excluding connections, MiB | defense |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|")
}

// defaultConnectionBytes is the assumed cost of a connection if the silence attack is
// not run.
const defaultConnectionBytes = 6 << 10

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond))
}

func formatRejections(rejections map[string]float64) string {
	if len(rejections) == 0 {
		return "nothing"
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(rejections)) {
		all = append(all, fmt.Sprintf("%s %.0f", name, rejections[name]))
	}
	return strings.Join(all, ", ")
}

func (r *report) err() error { return errors.Join(r.errs...) }
