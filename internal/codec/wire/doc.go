// Package wire renders a frame as a hex dump and a tree of decoded fields, down to
// records and tags. Trees come from codec.Trace and schemas from codec.Describe, so both
// reflect the broker's own message definitions. Only record batches are decoded here.
//
//	0000  00 00 00 13 00 00 00 00 00 00 00 00 00 02 00 00  |................|
//
//	AlterClientQuotasResponse message v1 [0x0000, 23B]
//	+-- Frame [0x0000, 4B] length-delimited
//	|   +-- size int32 = 19 [0x0000, 4B] bytes that follow
//
// Each line has the form "name type = value (note) [offset, length] description".
// Offsets are relative to the start of the frame.
package wire
