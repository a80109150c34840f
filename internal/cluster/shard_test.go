package cluster

import "testing"

func TestShardOfIsCRC32C(t *testing.T) {
	const check = 0xe3069283 // the CRC-32C of "123456789"
	for _, shards := range []uint32{1, 7, 16, 256} {
		if got, want := ShardOf("123456789", int(shards)), int32(check%shards); got != want {
			t.Errorf("%d shards: got %d, want %d", shards, got, want)
		}
	}
}
