package cluster

import "hash/crc32"

// ShardOf returns which of a coordinator's logs holds a group or transactional ID. The
// result is part of the cluster format.
func ShardOf(key string, shards int) int32 {
	if shards == 1 {
		return 0
	}
	return int32(crc32.Checksum([]byte(key), crc32.MakeTable(crc32.Castagnoli)) % uint32(shards))
}
