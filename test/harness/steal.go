package harness

import (
	"fmt"
	"os"
)

// StealMeter measures the CPU time that the host of a virtual machine gives to others.
type StealMeter struct{ stolen, total int }

// Take returns the percent of all cores' time since the last call, or 0 if the system does not report it.
func (m *StealMeter) Take() int {
	text, _ := os.ReadFile("/proc/stat") // Sscanf fails without it
	var user, nice, system, idle, wait, irq, softIRQ, stolen int
	if _, err := fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &wait, &irq, &softIRQ, &stolen); err != nil {
		return 0
	}
	before := *m
	*m = StealMeter{stolen, user + nice + system + idle + wait + irq + softIRQ + stolen}
	return 100 * (m.stolen - before.stolen) / max(m.total-before.total, 1)
}
