package txn

// ImportRecord prepares a record of a single node's transaction log for a cluster. It
// returns the record's transactional ID and its new value. Offsets in the group log,
// which ends at groupLogEnd, are shifted as in group.ImportRecord.
func ImportRecord(key, value []byte, groupLogEnd int64) (id string, newValue []byte, err error) {
	u, err := decodeUpdate(value)
	if err != nil {
		return "", nil, err
	}
	for _, d := range u.Decisions {
		for i, t := range d.Targets {
			if t.IsGroup() && t.Before != AnyOffset {
				d.Targets[i].Before = min(t.Before-groupLogEnd, 0)
			}
		}
	}
	newValue, err = u.encode()
	return string(key), newValue, err
}
