package group

import "fmt"

// ImportRecord prepares a record of a single node's group log for a cluster. It
// returns the record's group and its new value, which is nil if it is not needed.
//
// Open transactions refer to offsets in the group log, which ends at groupLogEnd.
// Subtracting that keeps their order and puts them below every offset of the new
// logs. txn.ImportRecord does the same.
func ImportRecord(key, value []byte, groupLogEnd int64) (name string, newValue []byte, err error) {
	c, err := decode(key, value, new(offsetsCommitted))
	if err != nil {
		return "", nil, err
	}
	switch c := c.(type) {
	case *offsetsCommitted:
		name = c.Group
	case *offsetsDropped:
		name = c.Group
	case *transactionEnded:
		name = c.Group
	case *membersChanged:
		name = c.Group
	case *stateChanged:
		name = c.Group
	case *groupDeleted:
		name = c.Group
	case *offsetsPending:
		name, c.First = c.Group, c.First-groupLogEnd
		value, err = encode(c)
	case *snapshotEnd:
		value = nil
	default:
		return "", nil, fmt.Errorf("group log record %q was written by a newer release", key)
	}
	return name, value, err
}
