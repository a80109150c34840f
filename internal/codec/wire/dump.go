package wire

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Dump is a frame and its decoded fields.
type Dump struct {
	Frame []byte
	Tree  *codec.Node // partial if Err is set
	Err   error       // first decoding error
}

// prefix is the length of a frame's size prefix.
const prefix = 4

// Find looks up an API by case-insensitive name or decimal key.
func Find(name string) (message.API, error) {
	var names []string
	for _, a := range message.APIs() {
		if strings.EqualFold(a.Name, name) || strconv.Itoa(int(a.Key)) == name {
			return a, nil
		}
		names = append(names, a.Name)
	}
	return message.API{}, fmt.Errorf("unknown API %q (supported: %s)", name, strings.Join(names, ", "))
}

// CheckVersion returns an error if the version is not supported.
func CheckVersion(a message.API, version int16) error {
	if version < a.Min || version > a.Max {
		return fmt.Errorf("unsupported %s version %d (supported: %d to %d)", a.Name, version, a.Min, a.Max)
	}
	return nil
}

// Request decodes a request, taking the API and version from its header. The size prefix
// is optional.
func Request(b []byte) *Dump {
	d := &Dump{Frame: b, Tree: &codec.Node{Name: "Request", Type: "message", Size: len(b)}}
	key, version, _ := codec.PeekKey(b)
	a, known := message.Lookup(key)
	bare := !hasSizePrefix(b) && known && CheckVersion(a, version) == nil
	at := d.size(bare)
	if d.Err != nil {
		return d
	}
	key, version, _ = codec.PeekKey(b[at:])
	a, known = message.Lookup(key)
	supported := known && CheckVersion(a, version) == nil
	flexible := known && a.IsFlexible(version) || key == kafka.KeyApiVersions && !supported
	end := d.header(at, "RequestHeader", requestHeader(flexible), new(codec.RequestHeader))
	switch {
	case d.Err != nil:
	case !known:
		d.Err = &codec.Error{Offset: at, Field: "api_key", Reason: fmt.Sprintf("API %s is not supported", key)}
	case !supported:
		d.Tree.Name = a.Name + "Request"
		d.Err = &codec.Error{Offset: at + 2, Field: "api_version", Reason: CheckVersion(a, version).Error()}
	default:
		d.body(end, a.Name+"Request", a, version, a.NewRequest())
	}
	return d
}

// Response decodes a response of the given API and version. The size prefix is optional.
func Response(b []byte, a message.API, version int16) *Dump {
	if err := CheckVersion(a, version); err != nil {
		return &Dump{Frame: b, Tree: &codec.Node{Name: a.Name + "Response", Size: len(b)}, Err: err}
	}
	d := response(b, a, version, false)
	if hasSizePrefix(b) && d.Err == nil {
		return d
	}
	if bare := response(b, a, version, true); bare.Err == nil {
		return bare // a correlation ID can be mistaken for a size prefix
	}
	return d
}

func response(b []byte, a message.API, version int16, bare bool) *Dump {
	d := &Dump{Frame: b, Tree: &codec.Node{Name: a.Name + "Response", Type: "message", Size: len(b)}}
	at := d.size(bare)
	if d.Err == nil {
		at = d.header(at, "ResponseHeader", responseHeader(a.FlexibleResponseHeader(version)), new(codec.ResponseHeader))
	}
	if d.Err == nil {
		d.body(at, a.Name+"Response", a, version, a.NewResponse())
	}
	return d
}

func requestHeader(flexible bool) int16 {
	if flexible {
		return 2
	}
	return 1
}

func responseHeader(flexible bool) int16 {
	if flexible {
		return 1
	}
	return 0
}

// hasSizePrefix reports whether b starts with a prefix that matches its length.
func hasSizePrefix(b []byte) bool {
	return len(b) >= prefix && int64(binary.BigEndian.Uint32(b)) == int64(len(b)-prefix)
}

// size decodes the size prefix, unless bare, and returns the offset after it.
func (d *Dump) size(bare bool) int {
	if bare {
		return 0
	}
	if len(d.Frame) < prefix {
		d.Err = &codec.Error{Field: "size", Reason: fmt.Sprintf("unexpected end of input: have %d of %d bytes", len(d.Frame), prefix)}
		return 0
	}
	size := int32(binary.BigEndian.Uint32(d.Frame))
	leaf := &codec.Node{Name: "size", Type: "int32", Value: size, Size: prefix, About: "bytes that follow"}
	if int(size) != len(d.Frame)-prefix {
		leaf.Note = fmt.Sprintf("actual size is %d bytes", len(d.Frame)-prefix)
	}
	d.add(&codec.Node{Name: "Frame", Size: prefix, About: "length-delimited", Children: []*codec.Node{leaf}})
	return prefix
}

func (d *Dump) add(n *codec.Node) { d.Tree.Children = append(d.Tree.Children, n) }

// header decodes a header and returns the offset after it.
func (d *Dump) header(at int, name string, version int16, h codec.Message) int {
	node, err := codec.Trace(d.Frame[at:], at, version, false, h)
	node.Name, node.Type = name, fmt.Sprintf("v%d", version)
	d.add(node)
	d.Err = err
	return at + node.Size
}

// body decodes the rest of the frame, including records and trailing bytes.
func (d *Dump) body(at int, name string, a message.API, version int16, m codec.Message) {
	d.Tree.Name, d.Tree.Type = name, fmt.Sprintf("message v%d", version)
	node, err := codec.Trace(d.Frame[at:], at, version, a.IsFlexible(version), m)
	node.Name, node.Type, node.About = name, "struct", fmt.Sprintf("body, version %d", version)
	d.add(node)
	expandRecords(node)
	d.Err = err
	end := node.Offset + node.Size
	if rest := d.Frame[end:]; err == nil && len(rest) > 0 {
		d.add(&codec.Node{
			Name: "trailing", Type: "bytes", Value: rest, Offset: end, Size: len(rest),
			About: "bytes after the body, which are ignored",
		})
	}
}
