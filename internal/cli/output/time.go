package output

import "time"

// LocalTime formats a time in the reader's zone, to the second.
func LocalTime(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 MST") }
