// Package model describes the two quota models as data, and validates entities, keys,
// values and filters against them. It holds no state.
//
// In the User model only named users have quotas. An override hides all of the user's
// base quotas and is lost on restart. The burst is one second of the rate.
//
// The Kafka model supports all of Kafka's entities. An override hides base quotas key
// by key. The default burst is ten seconds of the rate.
// For each key, the first level with a value sets the limit and the
// owner, which is the entity whose bucket is charged:
//
//	level                          quota is set on             owner
//	user+client-id                 user u, client ID c         (u, c)
//	user+client-id-prefix          user u, prefix p            (u, p)
//	user+client-default            user u, default client ID   (u, c)
//	user                           user u                      u
//	user-default+client-id         default user, client ID c   (u, c)
//	user-default+client-id-prefix  default user, prefix p      (u, p)
//	user-default+client-default    default user and client ID  (u, c)
//	user-default                   default user                u
//	client-id                      client ID c                 c, across users
//	client-id-prefix               prefix p                    p, across users
//	client-default                 default client ID           c, across users
//
//	ip                             any name of the address     the address
//	ip-default                     default ip                  the address
//
// Kafka has no prefixes. Within such a level, the longest prefix of the client ID with a value
// for the key applies.
//
// Unlike in Kafka, defaults also apply to an empty client ID. An ip entity is
// stored under its name as given, with the address it resolved to when it was
// set. If several names resolve to one address, the lowest value applies.
package model
