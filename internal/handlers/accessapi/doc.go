// Package accessapi serves the APIs that administer ACLs, SCRAM credentials and delegation
// tokens. A change is durable and active before its response is sent, and is written to the
// audit log. A tenant's admin may make changes inside its tenant (editor.go).
//
// The package also deletes a password from the API when the credentials file replaces it
// (other_credentials.go). Logins and the checks of ACLs are in package request.
package accessapi
