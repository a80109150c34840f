package main

import (
	"strconv"
	"strings"

	"kaasd/internal/codec/message"
)

// client is the identity of a connection.
type client struct {
	user string // empty: no authentication
	id   string
	noID bool // the client-id is null
}

// parseClient parses USER/CLIENT-ID. Without the slash the client ID is null. A trailing
// * is replaced by the connection number.
func parseClient(text string) client {
	user, id, has := strings.Cut(text, "/")
	return client{user: user, id: id, noID: !has}
}

// hasWildcard reports whether each connection gets its own client ID.
func (c client) hasWildcard() bool { return strings.HasSuffix(c.id, "*") }

// forConnection expands the wildcard, if any.
func (c client) forConnection(connection int) client {
	if c.hasWildcard() {
		c.id = strings.TrimSuffix(c.id, "*") + strconv.Itoa(connection)
	}
	return c
}

// bucket is a set of clients that share a quota.
type bucket struct {
	name    string // value of the --bucket flag
	clients []client
}

func parseBucket(text string) bucket {
	b := bucket{name: text}
	for c := range strings.SplitSeq(text, ",") {
		b.clients = append(b.clients, parseClient(c))
	}
	return b
}

// parseEntity parses TYPE=NAME,... A type without a name is the default entity.
func parseEntity(text string) []message.AlterClientQuotasEntity {
	var parts []message.AlterClientQuotasEntity
	for part := range strings.SplitSeq(text, ",") {
		kind, name, named := strings.Cut(part, "=")
		p := message.AlterClientQuotasEntity{EntityType: kind}
		if named {
			p.EntityName = &name
		}
		parts = append(parts, p)
	}
	return parts
}
