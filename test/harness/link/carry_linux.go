package link

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	maxRead = 65 << 10 // a device's header, and the packets of one segmentation offload
	// maxQueue is the longest wait for the link, beyond which packets are dropped.
	maxQueue = 100 * time.Millisecond
	// minSeparateQueue lets a slow device's modem hold the first window of a connection.
	minSeparateQueue = 16 * 1500
	// ticksPerRoundTrip lets packets arrive together. A timer for each would take most of a link's CPU time.
	ticksPerRoundTrip = 8

	portsAt = 10 + 20 // behind the device's header and that of IPv4
)

type packet struct {
	data []byte
	due  time.Time
}

// lane is one direction of the link, or of one of its separate connections.
type lane struct {
	free    time.Time // when it has sent all earlier packets
	transit chan packet
}

func (a *lane) deliver(to io.Writer) {
	for p := range a.transit {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // a failure is one more lost packet
	}
}

// carry forwards the packets of one direction until from is closed. It gives each its time of arrival, or drops it.
func (l *Link) carry(from io.Reader, to io.Writer) {
	nanosPerByte := 8000 / cmp.Or(l.Mbit, 1000)
	queue, inTransit := maxQueue, 1<<16
	if l.Separate {
		queue = max(queue, time.Duration(minSeparateQueue*nanosPerByte))
		inTransit = 1 << 9
	}
	lanes := map[uint32]*lane{}
	var delivering sync.WaitGroup
	defer func() {
		for _, a := range lanes {
			close(a.transit)
		}
		delivering.Wait()
	}()
	buffer := make([]byte, maxRead)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		ports := uint32(0)
		if l.Separate {
			ports = binary.BigEndian.Uint32(buffer[portsAt:])
		}
		a := lanes[ports]
		if a == nil {
			a = &lane{transit: make(chan packet, inTransit)}
			lanes[ports] = a
			delivering.Go(func() { a.deliver(to) })
		}
		now := time.Now()
		wait := max(a.free.Sub(now), 0)
		if l.down.Load() || wait > queue || rand.Float64() < l.Loss {
			continue
		}
		a.free = now.Add(wait + time.Duration(float64(n)*nanosPerByte))
		a.transit <- packet{bytes.Clone(buffer[:n]), a.free.Add(l.RoundTrip / 2).Round(l.RoundTrip / ticksPerRoundTrip)}
	}
}
