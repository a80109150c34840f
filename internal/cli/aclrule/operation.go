package aclrule

import (
	"strings"

	"kaasd/internal/kafka"
)

// Operation is an ACL operation. It replaces kmsg's type, which does not know TWO_PHASE_COMMIT.
type Operation kafka.Operation

const (
	opAll            = Operation(kafka.OpAll)
	opRead           = Operation(kafka.OpRead)
	opWrite          = Operation(kafka.OpWrite)
	opCreate         = Operation(kafka.OpCreate)
	opDescribe       = Operation(kafka.OpDescribe)
	opTwoPhaseCommit = Operation(kafka.OpTwoPhaseCommit)
)

// String returns Kafka's name for the operation, or its number.
func (o Operation) String() string { return kafka.Operation(o).String() }

// MarshalText implements encoding.TextMarshaler.
func (o Operation) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

var withoutSeparators = strings.NewReplacer(".", "", "_", "", "-", "")

// parseOperation ignores case and separators, so it also reads the DescribeConfigs of kafka-acls.sh.
func parseOperation(word string) (Operation, bool) {
	word = strings.TrimSpace(withoutSeparators.Replace(word))
	for op := opAll; op <= opTwoPhaseCommit; op++ {
		if strings.EqualFold(word, withoutSeparators.Replace(op.String())) {
			return op, true
		}
	}
	return 0, false
}
