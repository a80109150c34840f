package record

// Codec is the compression codec of a batch.
type Codec uint8

// The codecs, by their number in the attributes.
const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

var codecNames = [...]string{None: "none", Gzip: "gzip", Snappy: "snappy", LZ4: "lz4", Zstd: "zstd"}

// CodecOf returns the codec for a value of compression.type, where None is called
// "uncompressed". It returns false for "producer".
func CodecOf(name string) (Codec, bool) {
	if name == "uncompressed" {
		return None, true
	}
	for c, n := range codecNames {
		if n == name {
			return Codec(c), true
		}
	}
	return None, false
}

// known reports whether c is defined. The values 5 to 7 are unassigned.
func (c Codec) known() bool { return int(c) < len(codecNames) }

// String is the codec's name, or "unknown".
func (c Codec) String() string {
	if !c.known() {
		return "unknown"
	}
	return codecNames[c]
}
