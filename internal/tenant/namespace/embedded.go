package namespace

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"kaasd/internal/kafka"
)

// Classic consumers embed topic names in JoinGroup and SyncGroup. The broker reads them to
// expire offsets and to convert a group, and operators' tools read them in DescribeGroups:
//
//	subscription: version i16 | [name] | user data | from version 1: [name, [partition i32]] | ...
//	assignment:   version i16 | [name, [partition i32]] | ...
//
// Only those lists are rewritten, each as a whole or, if it is malformed, not at all. Everything
// else is copied, so a client gets back the bytes that another has sent. Names in user data stay
// local, because only members read them.

// Embedded is a structure of the consumer protocol.
type Embedded uint8

// The structures that contain topic names.
const (
	Subscription Embedded = iota
	Assignment
)

// ConsumerProtocol is the protocol type of the groups whose members send these structures.
const ConsumerProtocol = "consumer"

// Embedding returns a copy of n whose StoredEmbedded and LocalEmbedded translate the imports that
// visible accepts. They treat any other local name as that of a topic inside.
func (n *Namespace) Embedding(visible func(stored string) bool) *Namespace {
	next := *n
	next.embeds = visible
	return &next
}

func (n *Namespace) embedsImport(stored string) bool {
	return n.embeds != nil && n.localOf[stored] != "" && n.embeds(stored)
}

// StoredEmbedded returns a copy of a member's data with stored names. It subtracts the bytes that
// it adds from allowance, and fails if that is not enough.
func (n *Namespace) StoredEmbedded(e Embedded, data []byte, allowance *int) (stored []byte, err error) {
	if n == nil {
		return bytes.Clone(data), nil
	}
	stored = e.rewrite(data, func(name string) (string, bool) {
		full := n.ImportAs(name)
		if !n.embedsImport(full) {
			full = n.prefix + name
		}
		*allowance -= max(0, len(full)-len(name))
		if *allowance < 0 || len(full) > math.MaxInt16 {
			err = errEmbeddedSize
			return "", false
		}
		return full, true
	})
	return stored, err
}

var errEmbeddedSize = kafka.Errorf(kafka.InconsistentGroupProtocol, "the topic names of the members are too many or too long for a namespace")

// LocalEmbedded reverses StoredEmbedded. It drops foreign topics, which an outsider in the group
// may have named.
func (n *Namespace) LocalEmbedded(e Embedded, data []byte) []byte {
	if n == nil {
		return data
	}
	return e.rewrite(data, func(name string) (string, bool) {
		if n.embedsImport(name) {
			return n.localOf[name], true
		}
		return strings.CutPrefix(name, n.prefix)
	})
}

func (e Embedded) rewrite(data []byte, rename func(string) (string, bool)) []byte {
	r := rewriter{in: data, out: make([]byte, 0, len(data)), rename: rename}
	if !r.copy(2) {
		return r.finish()
	}
	if e == Assignment {
		r.topics(true)
		return r.finish()
	}
	hasOwned := int16(binary.BigEndian.Uint16(data)) >= 1
	if r.topics(false) && hasOwned && r.copyUserData() {
		r.topics(true)
	}
	return r.finish()
}

// rewriter moves data from in to out. A method that reports false has moved nothing.
type rewriter struct {
	in, out []byte
	rename  func(name string) (renamed string, keep bool)
}

func (r *rewriter) finish() []byte { return append(r.out, r.in...) }

func (r *rewriter) copy(n int) bool {
	if n > len(r.in) {
		return false
	}
	r.out = append(r.out, r.in[:n]...)
	r.in = r.in[n:]
	return true
}

func (r *rewriter) copyUserData() bool {
	n, ok := count(r.in, 1)
	return ok && r.copy(4+n)
}

// count reads the length of an array or of bytes at the start of data, and reports whether that
// many elements of a size can follow. Null counts as empty.
func count(data []byte, size int) (n int, ok bool) {
	if len(data) < 4 {
		return 0, false
	}
	n = max(int(int32(binary.BigEndian.Uint32(data))), 0)
	return n, n <= (len(data)-4)/size
}

// topics rewrites a list of names, each of which may be followed by a list of partitions.
func (r *rewriter) topics(withPartitions bool) bool {
	n, ok := count(r.in, 2)
	if !ok {
		return false
	}
	rest, out := r.in[4:], append(r.out, r.in[:4]...)
	kept := 0
	for range n {
		name, partitions, next, ok := cutTopic(rest, withPartitions)
		if !ok {
			return false
		}
		rest = next
		if renamed, keep := r.rename(name); keep {
			out = binary.BigEndian.AppendUint16(out, uint16(len(renamed)))
			out = append(append(out, renamed...), partitions...)
			kept++
		}
	}
	if kept < n {
		binary.BigEndian.PutUint32(out[len(r.out):], uint32(kept))
	}
	r.in, r.out = rest, out
	return true
}

// cutTopic splits the first entry off a list. partitions includes its count.
func cutTopic(data []byte, withPartitions bool) (name string, partitions, rest []byte, ok bool) {
	if len(data) < 2 {
		return "", nil, nil, false
	}
	size := int(binary.BigEndian.Uint16(data))
	if size > min(len(data)-2, math.MaxInt16) {
		return "", nil, nil, false
	}
	name, rest = string(data[2:2+size]), data[2+size:]
	if !withPartitions {
		return name, nil, rest, true
	}
	n, ok := count(rest, 4)
	if !ok {
		return "", nil, nil, false
	}
	return name, rest[:4+4*n], rest[4+4*n:], true
}
