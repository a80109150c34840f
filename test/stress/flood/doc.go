// Command flood tests kaasd under overload. It starts a broker on loopback and runs a
// series of attacks against it and, as a baseline, against a plain TCP sink. Meanwhile a
// well-behaved client in another process produces at a steady rate and records its
// latency. The attackers run at a lower priority so that their own CPU use does not
// distort the result.
//
//	flood --kaasd dist/kaasd --connections 10000 --time 8s
//
// The sink does the minimum that any broker must: it reads each frame and sends a
// response. It rejects oversized frames as early as kaasd does, since attackers that
// wait generate no load.
//
// Memory use is the broker's peak RSS increase during the attack, minus the cost of the
// open connections as measured by the first attack, silence. kaasd runs with a small
// memory.limit; with a large one, RSS mostly reflects uncollected garbage.
//
// flood prints a table of results. It exits with status 1 if the steady client gets an
// error, if its p99 latency exceeds 350 ms, or if memory use exceeds 200 MiB. The last
// scenario instead bounds the wait of one large request beside slow ones; see trickle.go.
//
// The cost subcommand measures the broker's CPU time per SCRAM login:
//
//	flood cost --kaasd dist/kaasd
package main
