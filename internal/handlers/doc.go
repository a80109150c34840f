// Package handlers joins the families of Kafka APIs into one server.Handler. table.go lists
// the supported APIs and generates ApiVersions. Any other key or version closes the
// connection, except for an unknown ApiVersions version.
//
//	request    a connection and its current Call: admission, login, rights, namespaces, charging
//	quotaapi   DescribeClientQuotas and AlterClientQuotas
//	produce    Produce
//	fetch      Fetch, ShareFetch, ShareAcknowledge and the lookups of offsets
//	topicapi   Metadata, topics, partitions, their placement, the cluster
//	groupapi   groups and their offsets
//	txnapi     transactions and producer IDs
//	configapi  configs, and tenants as configs
//	accessapi  ACLs, passwords, delegation tokens
//
// A family imports package request and no other family, except that groupapi creates the
// topics of Kafka Streams through topicapi. In a family, each API has one file, named as in
// codec/message.
//
// A handler is a function of a *request.Call and a decoded request. It authorizes the request
// and translates it to calls on the lower layers, which own the broker's state. A family that
// has state of its own keeps it in a type named API, and the handlers that need it are methods.
//
// Package handlerstest has the fixture for tests. The tests in this directory cross all
// families.
package handlers
