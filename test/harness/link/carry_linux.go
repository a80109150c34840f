package link

import (
	"bytes"
	"cmp"
	"io"
	"math/rand/v2"
	"time"
)

const (
	maxRead = 65 << 10 // a device's header, and the packets of one segmentation offload
	// maxQueue is the longest wait for the link, beyond which packets are dropped.
	maxQueue = 100 * time.Millisecond
)

type packet struct {
	data []byte
	due  time.Time
}

// carry forwards the packets of one direction until from is closed.
func (l *Link) carry(from io.Reader, to io.Writer) {
	transit := make(chan packet, 1<<16)
	go l.send(from, transit)
	for p := range transit {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // a failure is one more lost packet
	}
}

// send gives each packet its time of arrival, or drops it.
func (l *Link) send(from io.Reader, transit chan<- packet) {
	defer close(transit)
	nanosPerByte := 8000 / cmp.Or(l.Mbit, 1000)
	buffer := make([]byte, maxRead)
	var free time.Time // when the link has sent all earlier packets
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		now := time.Now()
		wait := max(free.Sub(now), 0)
		if l.down.Load() || wait > maxQueue || rand.Float64() < l.Loss {
			continue
		}
		free = now.Add(wait + time.Duration(float64(n)*nanosPerByte))
		transit <- packet{bytes.Clone(buffer[:n]), free.Add(l.RoundTrip / 2)}
	}
}
