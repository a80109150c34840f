package harness

import (
	"time"

	"github.com/prometheus/procfs"
)

// Usage is the resource consumption of a process.
type Usage struct {
	CPU          time.Duration // user and system time
	Resident     int64         // bytes
	PeakResident int64         // bytes
}

// Usage reads the running process's resource consumption. It works only on Linux.
func (p *Process) Usage() (Usage, error) {
	proc, err := procfs.NewProc(p.PID())
	if err != nil {
		return Usage{}, err
	}
	stat, err := proc.Stat()
	if err != nil {
		return Usage{}, err
	}
	status, err := proc.NewStatus()
	if err != nil {
		return Usage{}, err
	}
	return Usage{
		CPU:          time.Duration(stat.CPUTime() * float64(time.Second)),
		Resident:     int64(status.VmRSS),
		PeakResident: int64(status.VmHWM),
	}, nil
}
