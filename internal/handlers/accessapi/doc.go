// Package accessapi serves the APIs that administer ACLs, SCRAM credentials and delegation
// tokens. A change is durable and active before its response is sent, and is written to the
// audit log. A tenant's admin may make changes inside its tenant (editor.go).
//
// When an edit of the credentials file adds, changes or removes a user's password, the package
// deletes any password that was set for that user through the Kafka API (other_credentials.go).
// Logins and the checks of ACLs are in package request.
package accessapi
