package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"
)

// counts is the output of the attacker process.
type counts struct {
	Dialed int64 `json:"tries"`  // connections established
	Closed int64 `json:"closed"` // connections closed by the target
	Rounds int64 `json:"rounds"` // iterations, such as requests or logins
	Held   int64 `json:"held"`   // peak concurrent connections
}

// niceness lowers the attackers' priority to approximate running them on other machines.
const niceness = "10"

// spawnAttacker runs the attack in a child process.
func (t *target) spawnAttacker(o options, a attack) (c counts, err error) {
	exe, err := os.Executable()
	if err != nil {
		return c, err
	}
	cmd := exec.Command("nice", "-n", niceness, exe, "attacker", a.name, o.time.String(), strconv.Itoa(o.connections), t.plain, t.sasl, t.tls)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return c, fmt.Errorf("attacker process: %w", err)
	}
	return c, json.Unmarshal(out, &c)
}

// attackerMain is the entry point of the attacker process. It prints counts as JSON.
func attackerMain(args []string, out io.Writer) error {
	at := slices.Index(names(), args[0])
	duration, err := time.ParseDuration(args[1])
	if err != nil {
		return err
	}
	connections, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), duration)
	defer cancel()
	c := &attackRun{target: &target{plain: args[3], sasl: args[4], tls: args[5]}, connections: connections, ctx: ctx}
	attacks()[at].start(c)
	<-ctx.Done()
	c.work.Wait()
	return json.NewEncoder(out).Encode(counts{Dialed: c.dialed.Load(), Closed: c.closed.Load(), Rounds: c.rounds.Load(), Held: c.peak.Load()})
}
