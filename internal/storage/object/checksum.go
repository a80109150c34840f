package object

import "hash/crc32"

// Checksummer is content that knows its CRC-32C. Put then reads it once instead of twice,
// and the store also detects damage that happened since the sum was computed.
type Checksummer interface {
	// Checksum covers exactly the bytes that Put stores.
	Checksum() Checksum
}

// Checksum is a CRC-32C. The zero value is that of no bytes.
type Checksum uint32

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Add returns the checksum after appending data.
func (c Checksum) Add(data []byte) Checksum {
	return Checksum(crc32.Update(uint32(c), castagnoli, data))
}

// Join returns the checksum after appending size bytes whose own checksum is next.
func (c Checksum) Join(next Checksum, size int64) Checksum {
	// Each appended byte multiplies the earlier sum by x^8.
	const x8 = 1 << (31 - 8)
	for power := Checksum(x8); size > 0; size >>= 1 {
		if size&1 != 0 {
			c = c.times(power)
		}
		power = power.times(power)
	}
	return c ^ next
}

// times multiplies modulo the CRC's polynomial. The highest bit is the coefficient of x^0.
func (c Checksum) times(factor Checksum) (product Checksum) {
	for ; c != 0; c <<= 1 {
		product ^= factor * (c >> 31)
		factor = factor>>1 ^ crc32.Castagnoli*(factor&1)
	}
	return product
}
