// Command fleet runs many producers or consumers of one Go library. Its first argument is the
// library. test/e2e/goodput/doc.go describes the other arguments and the output.
package main

import (
	"bufio"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	calls          = 4
	recordsPerCall = 50
	backlogRecords = 60 // of a device
	recordBytes    = 10_000
	numberBytes    = 8

	// Each call of a backfill is one batch of 1 MB, which compresses to a twentieth.
	backfillCalls   = 10
	backfillRecords = 100
	backfillRandom  = 500 // bytes of a record
)

// options apply to every client of the fleet.
type options struct {
	server, topic string
	user          string        // also the password and the group
	tls           *tls.Config   // nil for plaintext
	dialer        *net.Dialer   // nil for the library's own
	zstd          bool          // only for kafka-go
	timeout       time.Duration // of a request, for kafka-go and sarama; 0 for the library's own
}

func (o options) of(client int) options {
	o.user = strings.Replace(o.user, "#", strconv.Itoa(client), 1)
	return o
}

// sender writes records and waits for their acknowledgements.
type sender func(values [][]byte) error

var libraries = map[string]struct {
	newSender func(options) sender
	consume   func(options)
}{
	"franz-go": {newFranzSender, consumeWithFranz},
	"sarama":   {newSaramaSender, consumeWithSarama},
	"kafka-go": {newKafkaGoSender, consumeWithKafkaGo},
}

func main() {
	if len(os.Args) != 8 || libraries[os.Args[1]].consume == nil {
		log.Fatal("usage: fleet franz-go|sarama|kafka-go produce|fetch|upload|backfill|backlog SERVER TOPIC USER CLIENTS CA_FILE")
	}
	library, direction := libraries[os.Args[1]], os.Args[2]
	o := options{server: os.Args[3], topic: os.Args[4], user: os.Args[5]}
	if caFile := os.Args[7]; caFile != "" {
		o.tls = &tls.Config{RootCAs: x509.NewCertPool()}
		o.tls.RootCAs.AppendCertsFromPEM(must(os.ReadFile(caFile)))
	}
	if timeout := os.Getenv("REQUEST_TIMEOUT"); timeout != "" {
		o.timeout = must(time.ParseDuration(timeout))
	}
	fmt.Println("ready")
	size := must(strconv.Atoi(os.Args[6]))
	if direction == "backlog" {
		sendBacklogs(library.newSender, o, size)
		return
	}
	must(io.ReadAll(os.Stdin))
	var clients sync.WaitGroup
	for client := range size {
		o := o.of(client)
		switch direction {
		case "produce":
			clients.Go(func() { produce(library.newSender(o), client, calls, recordsPerCall, recordBytes) })
		case "upload":
			o.dialer = slowUplink()
			clients.Go(func() { produce(library.newSender(o), client, 1, backlogRecords, recordBytes) })
		case "backfill":
			o.zstd = true
			clients.Go(func() { produce(library.newSender(o), client, backfillCalls, backfillRecords, backfillRandom) })
		default:
			clients.Go(func() { library.consume(o) })
		}
	}
	clients.Wait()
	fmt.Println("done")
}

// sendBacklogs lets each client send as many records as each line of the input says.
func sendBacklogs(newSender func(options) sender, o options, size int) {
	senders := make([]func() sender, size)
	for client := range senders {
		senders[client] = sync.OnceValue(func() sender { return newSender(o.of(client)) })
	}
	var clients sync.WaitGroup
	next := 0
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		count := must(strconv.Atoi(lines.Text()))
		// Making the records takes seconds on a busy machine, and would time out the clients that have begun to connect.
		values := newValues(next, size*count, recordBytes)
		for client, connect := range senders {
			first := next
			clients.Go(func() { sendRecords(connect(), first, values[client*count:][:count]) })
			next += count
		}
	}
	clients.Wait()
	fmt.Println("done")
}

func produce(send sender, client, calls, recordsPerCall, randomBytes int) {
	for call := range calls {
		first := (client*calls + call) * recordsPerCall
		sendRecords(send, first, newValues(first, recordsPerCall, randomBytes))
	}
}

func newValues(first, count, randomBytes int) [][]byte {
	values := make([][]byte, count)
	for i := range values {
		values[i] = make([]byte, recordBytes)
		rand.Read(values[i][:randomBytes])
		copy(values[i], fmt.Sprintf("%0*d", numberBytes, first+i))
	}
	return values
}

func sendRecords(send sender, first int, values [][]byte) {
	start := time.Now()
	err := send(values)
	if err == nil {
		fmt.Println("acked", first, len(values), time.Since(start).Nanoseconds())
	}
	reportError(err)
}

func reportRead(value []byte) { fmt.Printf("read %s\n", value[:numberBytes]) }

func reportError(err error) {
	if err != nil {
		fmt.Printf("error %.300s\n", err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
