// Package codec encodes and decodes Kafka frames, headers and message bodies. Package
// message defines the messages. Record batches are opaque here; package record parses
// them.
//
// A message lists its fields once, in wire order, in its Fields method. The mode of the
// Cursor determines the effect:
//
//	decoding    parses the fields; Trace also builds the tree for kaasd wire
//	encoding    serializes the fields; records and large responses can be streamed
//	describing  visits one element per array to build a schema or minimal message
//
// Decoding is safe for untrusted input:
//
//   - Counts are checked against the remaining input and the memory budget before
//     allocating.
//   - Every loop, including those over tags, is bounded by the input length.
//   - Record bytes are neither copied nor inspected.
//   - Decoding stops at the first error and reports its offset and field path.
//   - Trailing bytes are ignored, as in Apache Kafka.
//
// Frame layout:
//
//	size int32 | header | body
//
//	request header v1   API key int16, version int16, correlation ID int32, client ID string
//	request header v2   v1 plus a tag section (flexible versions, KIP-482)
//	response header v0  correlation ID int32
//	response header v1  v0 plus a tag section; never used for ApiVersions
//
// A tag section is a count followed by the number, size and data of each tag. Unknown
// tags are skipped and do not survive re-encoding.
package codec
