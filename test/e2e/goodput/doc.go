// Package goodput tests that a limit slows clients down and costs them no record. Goodput is the rate
// of distinct records that arrive. The tests need the build tag e2e.
//
// A fleet is one process with many clients of one library. The programs are in testdata and in
// scripts/clients/go/fleet, and take these arguments:
//
//	produce|fetch|upload|backfill|backlog SERVER TOPIC USER CLIENTS CA_FILE
//
// The clients log in with PLAIN. USER is also their password and their group. An empty CA_FILE turns
// TLS off. Consumers start at the oldest record, and kafka-go asks for acknowledgements. All other
// settings are the defaults. The Go libraries replace a # in USER with the number of the client.
//
// Each producer sends 50 records, waits for their acknowledgements, and does so four times. It repeats
// nothing that its library gives up on. A record has 10,000 bytes: its number in 8 digits, and random bytes.
//
// Only the Go libraries have upload. Each client is then a device with an uplink of 1 Mbit/s, which sends 60
// records at once, as after an outage. That needs Linux.
//
// With backlog, each line of the input is a number of records, which every client then sends at once. KafkaJS and
// aiokafka lack it.
//
// Only kafka-go has backfill. Each client then sends 100 records ten times, with zstd. They are mostly zeros.
//
// REQUEST_TIMEOUT in the environment, such as 5m, replaces the timeouts of kafka-go and sarama.
//
// A program prints these lines:
//
//	ready                           its runtime is loaded; the clients begin when its input is closed, or has a line
//	read NUMBER                     a consumer has got a record
//	acked FIRST COUNT NANOSECONDS   a producer of a Go library has sent these records without an error
//	error TEXT                      the library has returned an error to the application
//	done                            all producers have finished
//
// One fleet consists of rsyslog daemons, which scripts/install-soak.sh provides. Outside the table of links, each kaasd has
// memory.limit=512MiB.
//
// TestMixedLoad runs several of these fleets and other tenants at once in a container, on the newest release and
// on the current code. It needs the right to create cgroups.
//
// # The table of links
//
// TestTableOfLinks runs 25 fleets, in which each pair of a link, a library, a limit, a memory.limit, a listener and a
// neighbor meets. A seed chooses each fleet's size and backlog. The broker and its sockets must stay within
// memory.limit, and a quiet team that writes 500 kB five times a second must not wait for the fleet.
//
// Three more rows are crowds of 300 to 600 devices, some of which restart, also beside producers of their own tenant.
// The fixed rows have the same numbers with every seed. They must lose nothing, and finish in a given time.
//
// A seed's backlog can be too much for any broker. So a fleet that loses records, or stores over 3% twice, also runs on
// the newest release and on Kafka with the same memory. It fails if one of them does clearly better, or if the
// manual's rules do not predict its timeouts. If one of those no longer answers afterwards, all records count as missing there.
//
// The table needs two free cores. A quiet team's p99 of several 100 ms in all rows is the sign of a starved run.
// The sandbox has a cgroup of its own, so nice does not protect it from other processes.
//
// # Backlogs
//
// Default producers each send their records of 10 kB at once, across a round trip of 40 ms. Measured with
// 0.13.0 on 2 cores of an AMD EPYC, in the part links of the soak, and no record was missing:
//
//	link             producers                    memory.limit  the link needs  time  copies
//	20 Mbit/s        80 kafka-go, 60 records      1 GiB         19 s            30 s  120
//	50 Mbit/s        200 kafka-go, 60 records     1 GiB         19 s            30 s  0
//	20 Mbit/s        80 franz-go, 95 records      1 GiB         30 s            72 s  0
//	1 Mbit/s each    200 kafka-go, 60 records     512 MiB       5 s             17 s  60
//	250 kbit/s each  87 sarama, 84 records        256 MiB       27 s            60 s  0
//
// A larger backlog can be too much for Kafka too: 163 franz-go producers with 84 records each lost over 90% of
// them behind 20 Mbit/s.
package goodput
