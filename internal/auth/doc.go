// Package auth implements SASL authentication, principal mapping for client
// certificates, and ACL authorization.
//
// # SASL
//
// An Exchange is the server side of one login, without I/O. It looks the user up once,
// at the first token, so a concurrent credentials reload does not affect it. A client
// cannot tell whether a user exists: an unknown name gets a decoy salt and iteration
// count (see ScramProfiles), and then the same steps, work and error as a wrong
// password.
//
//	PLAIN        C: [authzid] NUL user NUL password
//	             S: (empty)
//
//	SCRAM-*      C: n,[a=authzid],n=user,r=cnonce[,ext...]
//	             S: r=cnonce+snonce,s=salt,i=iterations
//	             C: c=base64(n,[a=authzid],),r=cnonce+snonce[,ext...],p=proof
//	             S: v=signature
//
//	OAUTHBEARER  C: n,[a=authzid], ^A auth=Bearer token ^A [key=value ^A]... ^A
//	             S: (empty), or an error status that the client acknowledges with ^A
//
// SCRAM follows RFC 5802 and RFC 7677 without channel binding or SASLprep. Names are
// compared byte for byte, as in Kafka. Framing, the delay after a failure and metrics
// belong to package handlers/request.
//
// # Principal mapping
//
// MappingRules formats a certificate's subject exactly as Java does (RFC 2253) and
// applies ssl.principal.mapping.rules. Tests compare both steps with output recorded
// from Java and Kafka.
//
// # Authorization
//
// Standard behaves like Kafka's StandardAuthorizer. It reads the immutable Index of the
// current metadata image, and that of the credentials file. The first matching row decides:
//
//	super user                                     allowed
//	DENY for the principal or User:* and the host  denied
//	ALLOW for the same                             allowed
//	a member with full access, inside its prefix   allowed
//	any other member of a stored tenant            denied
//	a stored tenant's name                         denied
//	the cluster, a user or a token, with tenants   denied
//	the resource has any other ACL                 denied
//	the resource has no ACL                        allow.everyone.if.no.acl.found
//
// A broker with logins but no named authorizer has the first three rows, and then these:
//
//	a change of the cluster; a user or a token     denied
//	anything else                                  allowed
//
// It takes no ALLOW rule on a topic, group or transactional ID (kafka.ACL.NeedsAuthorizer). So in both tables,
// removing an ALLOW rule opens nothing, and adding one stops nobody. Only allow.everyone.if.no.acl.found breaks that.
//
// The ACLs of a resource are those for its name, for "*" and for each prefix of its
// name. Allowing READ, WRITE, DELETE or ALTER implies DESCRIBE, and allowing
// ALTER_CONFIGS implies DESCRIBE_CONFIGS. A DENY implies nothing. Hosts are compared as
// IP addresses or CIDR ranges, not as text. On the names of a namespace, an ALLOW for User:*
// covers only its members, and so does one of the credentials file that is wider than the prefix. A member's DENY
// in that file matches both the full name and the one that the member sees.
package auth
