package output

import "fmt"

// ApproxSize rounds a measured number of bytes for display: 1.0 MiB, 214 MiB.
func ApproxSize(bytes float64) string {
	size := float64(1 << 40)
	for _, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		switch n := bytes / size; {
		case n >= 100:
			return fmt.Sprintf("%.0f %s", n, unit)
		case n >= 0.95: // show 1023 KiB as 1.0 MiB
			return fmt.Sprintf("%.1f %s", n, unit)
		}
		size /= 1024
	}
	return fmt.Sprintf("%.0f B", bytes)
}

// Count returns n followed by the matching form of a noun.
func Count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}
