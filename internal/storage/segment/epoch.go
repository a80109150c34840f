package segment

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"kaasd/internal/storage"
)

const epochFile = "leader-epoch-checkpoint"

// encodeEpochs returns Kafka's format: version, count, then one epoch and offset per line.
func encodeEpochs(e storage.Epochs) []byte {
	var out bytes.Buffer
	fmt.Fprintf(&out, "0\n%d\n", len(e))
	for _, s := range e {
		fmt.Fprintf(&out, "%d %d\n", s.Epoch, s.Start)
	}
	return out.Bytes()
}

func decodeEpochs(raw []byte) (storage.Epochs, error) {
	lines := strings.Split(strings.TrimSuffix(string(raw), "\n"), "\n")
	if len(lines) < 2 || lines[0] != "0" || lines[1] != strconv.Itoa(len(lines)-2) {
		return nil, fmt.Errorf("%s: expected version 0 followed by the entry count", epochFile)
	}
	var e storage.Epochs
	for _, line := range lines[2:] {
		first, second, _ := strings.Cut(line, " ")
		epoch, err1 := strconv.ParseInt(first, 10, 32)
		start, err2 := strconv.ParseInt(second, 10, 64)
		if err1 != nil || err2 != nil || epoch < 0 || start < 0 {
			return nil, fmt.Errorf("%s: %q is not an epoch and an offset", epochFile, line)
		}
		if n := len(e); n > 0 && (e[n-1].Epoch >= int32(epoch) || e[n-1].Start > start) {
			return nil, fmt.Errorf("%s: entry %q is out of order", epochFile, line)
		}
		e = append(e, storage.EpochStart{Epoch: int32(epoch), Start: start})
	}
	return e, nil
}
