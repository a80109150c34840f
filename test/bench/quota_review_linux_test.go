//go:build e2e

package bench

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

const reviewedUsers = 50_000

// BenchmarkQuotaReview reports the elapsed time and the peak resident memory of quota suggest and of
// quota describe --usage, for 50,000 users that have all produced and fetched. measured-users is how many of their
// peaks fit into the broker's memory.
//
// Measured with a memory limit of 256 MiB, with 0.15.0 on 2 cores of an Intel Xeon:
//
//	command           time   memory
//	suggest           0.4 s  100 MiB
//	suggest --file    1.4 s  275 MiB
//	describe --usage  1.1 s  130 MiB
//
// The broker took up to 201 MiB, and kept one day's peaks of 32,335 users. Each figure includes up to 35 MiB of the
// binary.
func BenchmarkQuotaReview(b *testing.B) {
	for _, memoryLimit := range []string{"256MiB", "2GiB"} {
		b.Run(memoryLimit, func(b *testing.B) {
			for b.Loop() {
				reviewQuotas(b, memoryLimit)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func reviewQuotas(b *testing.B, memoryLimit string) {
	file := filepath.Join(b.TempDir(), "credentials.json")
	writeReviewedUsers(b, file, "")
	broker := harness.RunWithUsers(b, 0, []string{harness.Operator}, "--credentials-file", file, "--memory-limit", memoryLimit,
		"--allow-everyone-if-no-acl-found=true", "--log-flush", "os")
	defer broker.Kill()
	harness.CreateTopic(b, []string{broker.Address}, "t", 1, nil)
	for i := range reviewedUsers {
		produceAndFetchAs(b, broker.LoginAddress, i)
	}

	measure := func(name string, args ...string) (stdout string) {
		var out strings.Builder
		cmd := harness.Command(broker.Binary, append(args, "--http", "http://"+broker.HTTP)...)
		cmd.Stdout = &out
		start := time.Now()
		check(b, cmd.Run())
		b.ReportMetric(time.Since(start).Seconds(), name+"-s")
		b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), name+"-cpu-s")
		b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10), name+"-MiB")
		return out.String()
	}
	b.ReportMetric(float64(strings.Count(measure("suggest", "quota", "suggest"), "- user:")), "measured-users")
	unwatched := filepath.Join(b.TempDir(), "credentials.json")
	writeReviewedUsers(b, unwatched, "")
	measure("suggest-file", "quota", "suggest", "--file", unwatched)

	writeReviewedUsers(b, file, `,"quotas":{"producerByteRate":1048576,"consumerByteRate":1048576,"mode":"observe"}`)
	check(b, broker.WaitUntil(func() bool { return strings.Contains(broker.Output(), "credentials reloaded") }))
	if rows := strings.Count(measure("usage", "quota", "describe", "--usage"), "observe"); rows != 2*reviewedUsers {
		b.Errorf("got %d rows, want two for each user", rows)
	}
	u, err := broker.Usage()
	check(b, err)
	b.ReportMetric(float64(u.PeakResident>>20), "broker-MiB")
	b.ReportMetric(float64(u.Resident-u.Anonymous)/(1<<20), "binary-MiB") // which the commands share with the broker
}

// BenchmarkQuotaReload reports the broker's CPU time for a reload that changes the quotas of 50,000 users.
func BenchmarkQuotaReload(b *testing.B) {
	file, reloads := filepath.Join(b.TempDir(), "credentials.json"), 0
	write := func() {
		writeReviewedUsers(b, file, fmt.Sprintf(`,"quotas":{"producerByteRate":%d,"consumerByteRate":%[1]d}`, 1<<20+reloads))
	}
	write()
	broker := harness.RunWithUsers(b, 0, []string{harness.Operator}, "--credentials-file", file, "--memory-limit", "2GiB")
	before, err := broker.Usage()
	check(b, err)
	for b.Loop() {
		reloads++
		write()
		check(b, broker.WaitUntil(func() bool { return strings.Count(broker.Output(), "credentials reloaded") >= reloads }))
	}
	after, err := broker.Usage()
	check(b, err)
	b.ReportMetric((after.CPU-before.CPU).Seconds()/float64(reloads), "cpu-s/reload")
	b.ReportMetric(0, "ns/op")
}

// writeReviewedUsers gives each entry a SCRAM credential for its size, and a password for a cheap login.
func writeReviewedUsers(b *testing.B, path, quotas string) {
	f, err := os.Create(path + ".next")
	check(b, err)
	w := bufio.NewWriter(f)
	fmt.Fprint(w, `{"version":1,"users":[`)
	for i := range reviewedUsers {
		if i > 0 {
			fmt.Fprintln(w, ",")
		}
		key := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%064d", i))
		fmt.Fprintf(w, `{"username":"user-%d","authType":"scram-sha-512","plainPassword":"secret",`+
			`"scram":{"salt":"%.24s","storedKey":"%[2]s","serverKey":"%[2]s","iterations":4096}%s}`, i, key, quotas)
	}
	fmt.Fprint(w, "]}")
	check(b, w.Flush())
	check(b, f.Close())
	check(b, os.Rename(f.Name(), path))
}

func produceAndFetchAs(b *testing.B, address string, i int) {
	c, err := harness.Dial(address, harness.Timeout)
	check(b, err)
	defer c.Close()
	check(b, c.Conn.(*net.TCPConn).SetLinger(0)) // leaves no port in TIME_WAIT
	var login kmsg.SASLAuthenticateResponse
	check(b, c.RoundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, new(kmsg.SASLHandshakeResponse)))
	check(b, c.RoundTrip(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: fmt.Appendf(nil, "\x00user-%d\x00secret", i)}, &login))
	check(b, kerr.ErrorForCode(login.ErrorCode))
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 1+i%1000)).Batch()
	check(b, c.Produce(harness.ProduceFrame(harness.Timeout, batch, "t", 0)))
	_, err = c.Fetch("t", 0, int64(i))
	check(b, err)
}
