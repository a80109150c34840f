// Package namespace translates between the names that the members of a tenant use and the
// names that the broker stores. A member writes "orders", and the broker stores "shop.orders".
//
// A member's name is local, and the broker's is stored. The codec converts each field that a
// message marks with codec.Cursor.As, so handlers, coordinators and storage see only stored
// names. ACLs and the metadata of classic consumers have their own functions here.
//
// # Guarantees
//
//  1. Inward returns a name inside the namespace, an imported one, or one that cannot be used.
//     A name that the namespace cannot hold gets a leading NUL instead of the prefix.
//     Check and Scope reject it, and Outward restores it for the response.
//     The topic names "", "." and ".." stay as they are, because they would become valid with a prefix.
//  2. Outward translates no name from outside, except that of an imported topic.
//  3. A stored name is inside only if a member can name it. "shop.shop.orders" is not, and
//     neither is the topic "shop.clicks" while an import has the local name "clicks".
//  4. An imported topic has a local name, but is not inside. Code that asks only Contains or
//     Scope therefore denies it.
//
// Topic IDs are not translated. Package handlers treats a foreign one as unknown, and its
// authorization denies every resource that a Namespace neither contains nor imports.
package namespace
