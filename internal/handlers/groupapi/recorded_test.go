package groupapi_test

import (
	"testing"

	. "kaasd/internal/handlers/handlerstest"
)

// unknownGroupRecordings are recorded requests about groups that do not exist. Some were
// empty groups in Kafka, which does not affect the responses.
var unknownGroupRecordings = []string{
	"9.1-1", "9.1-2", "9.1-3", "9.2-2", "9.8-1", "10.1-3", "11.0-2", "11.0-3", "11.0-4", "11.7-2", "11.7-3", "12.0-2", "13.0-1", "13.3-1", "14.0-2",
	"14.5-6", "14.5-8", "15.6-2", "16.5-3", "42.2-3", "47.0-5",
}

func TestUnknownGroupResponsesMatchKafka(t *testing.T) {
	p := NewFixture(t).Connect(PlainListener)
	for _, name := range unknownGroupRecordings {
		CompareRecorded(t, p, name)
	}
}
