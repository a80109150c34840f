package message

// maxReusedCap is the largest slice that Reset retains, in elements.
const maxReusedCap = 1024

// reuse empties a slice for reuse, or drops it if it is too large to retain.
func reuse[T any](s []T) []T {
	if cap(s) > maxReusedCap {
		return nil
	}
	return s[:0]
}
