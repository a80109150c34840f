package cli

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/config"
)

const defaultCredentials = config.DefaultCredentialsFile

var (
	parseSize     = config.ParseSize
	formatSize    = config.FormatSize
	didYouMean    = config.DidYouMean
	splitList     = config.SplitList
	isWildcard    = config.IsWildcard
	protocolNames = config.ProtocolNames
)

var binaryUnits = []struct {
	name  string
	bytes float64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// roughSize formats a measured byte count with rounding: 1.0 MiB, 214 MiB.
func roughSize(v float64) string {
	for _, u := range binaryUnits {
		if n := v / u.bytes; n >= 0.95 { // show 1023 KiB as 1.0 MiB
			if n < 100 {
				return strconv.FormatFloat(n, 'f', 1, 64) + " " + u.name
			}
			return strconv.FormatFloat(n, 'f', 0, 64) + " " + u.name
		}
	}
	return strconv.FormatFloat(v, 'f', 0, 64) + " B"
}

// pathCause is the error below an os.PathError, whose path is told already.
func pathCause(err error) error {
	var e *os.PathError
	if errors.As(err, &e) {
		return e.Err
	}
	return err
}

// shellText quotes what a shell would read otherwise.
func shellText(text string) string {
	if strings.ContainsAny(text, " ;&|<>()$`\\\"'*?[]#~") {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}
