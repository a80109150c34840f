package metadata

import (
	"hash/maphash"
	"iter"
	"maps"
	"reflect"

	"kaasd/internal/kafka"
)

const shardCount = 256

// cowMap is a sharded copy-on-write map. A copy shares each shard with the original
// until it writes to it. With 10,000 entries, a write copies about 40.
type cowMap[K comparable, V any] struct {
	hash   func(K) uint8
	shards *[shardCount]map[K]V
	owned  *[shardCount]bool // shards already copied; nil in a read-only map
}

var seed = maphash.MakeSeed()

func hashName(name string) uint8    { return uint8(maphash.String(seed, name)) }
func hashID(id kafka.TopicID) uint8 { return id[len(id)-1] } // topic IDs are random

func newCOWMap[K comparable, V any](hash func(K) uint8) cowMap[K, V] {
	return cowMap[K, V]{hash: hash, shards: new([shardCount]map[K]V)}
}

func (s *cowMap[K, V]) get(key K) (V, bool) {
	v, ok := s.shards[s.hash(key)][key]
	return v, ok
}

func (s *cowMap[K, V]) size() int {
	n := 0
	for _, shard := range s.shards {
		n += len(shard)
	}
	return n
}

// all yields the entries in no particular order.
func (s *cowMap[K, V]) all() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, shard := range s.shards {
			for key, v := range shard {
				if !yield(key, v) {
					return
				}
			}
		}
	}
}

// unshared yields the entries that may differ in other, which is a copy or the original.
func (s *cowMap[K, V]) unshared(other *cowMap[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for i, shard := range s.shards {
			if reflect.ValueOf(shard).UnsafePointer() == reflect.ValueOf(other.shards[i]).UnsafePointer() {
				continue
			}
			for key, v := range shard {
				if !yield(key, v) {
					return
				}
			}
		}
	}
}

// edit returns a writable copy.
func (s *cowMap[K, V]) edit() cowMap[K, V] {
	shards := *s.shards
	return cowMap[K, V]{hash: s.hash, shards: &shards, owned: new([shardCount]bool)}
}

func (s *cowMap[K, V]) put(key K, v V) { s.writableShard(key)[key] = v }
func (s *cowMap[K, V]) remove(key K)   { delete(s.writableShard(key), key) }

func (s *cowMap[K, V]) writableShard(key K) map[K]V {
	i := s.hash(key)
	if !s.owned[i] {
		s.owned[i] = true
		s.shards[i] = maps.Clone(s.shards[i])
		if s.shards[i] == nil {
			s.shards[i] = map[K]V{}
		}
	}
	return s.shards[i]
}
