package harness

import (
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Usage is the resource consumption of a process.
type Usage struct {
	CPU          time.Duration // user and system time
	Resident     int64         // bytes
	PeakResident int64         // bytes
	Anonymous    int64         // the resident bytes that are not pages of a file
}

// TotalCPU returns the user and system time of a process that has exited.
func (p *Process) TotalCPU() time.Duration {
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}

// Usage reads the running process's resource consumption. It works only on Linux.
func (p *Process) Usage() (Usage, error) {
	proc, err := procfs.NewProc(p.PID())
	if err != nil {
		return Usage{}, err
	}
	// The clock ID is that of clock_getcpuclockid(3). /proc has only 10 ms resolution.
	var cpu unix.Timespec
	if err := unix.ClockGettime(int32(^p.PID()<<3|2), &cpu); err != nil {
		return Usage{}, err
	}
	status, err := proc.NewStatus()
	if err != nil {
		return Usage{}, err
	}
	return Usage{
		CPU:          time.Duration(cpu.Nano()),
		Resident:     int64(status.VmRSS),
		PeakResident: int64(status.VmHWM),
		Anonymous:    int64(status.RssAnon),
	}, nil
}
