package config

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func scramUser(bits int) string {
	key := base64.StdEncoding.EncodeToString(make([]byte, bits/8))
	return fmt.Sprintf(`{"username":"s%d","authType":"scram-sha-%[1]d","scram":{"salt":%q,"storedKey":%[2]q,"serverKey":%[2]q,"iterations":4096}}`, bits, key)
}

func TestAuthenticationWarnings(t *testing.T) {
	const sasl, mtls = "--listeners=SASL_SSL://:1 --tls-cert-file=c", "--listeners=SSL://:1 --tls-cert-file=c --ssl-client-auth=required --tls-client-ca-file=a --tls-client-match=subject"
	users := `users> {"users":[` + scramUser(256) + "," + scramUser(512) +
		`,{"username":"p","authType":"plain","plainPassword":"readable"},{"username":"t","authType":"tls","tlsCN":"t"}]}`
	for flags, want := range map[string][]string{
		"":                                       {"every client is User:ANONYMOUS"},
		"--authorizer-class-name=":               {"every client is User:ANONYMOUS", "no authorizer"},
		"--credentials-file=users":               {"every client is User:ANONYMOUS", "but no listener asks for one"},
		"--ssl-client-auth=required":             {"every client is User:ANONYMOUS", "no listener uses TLS"},
		"--listeners=SSL://:1 --tls-cert-file=c": {"every client is User:ANONYMOUS"},
		mtls:                                     nil,
		mtls + " --credentials-file=empty":       nil,
		mtls + " --credentials-file=users":       {"enable PLAIN", "enable SCRAM-SHA-256", "enable SCRAM-SHA-512"},
		sasl:                                     {"no credentials file"},
		sasl + " KAFKA_CLIENT_PASSWORDS=a":       nil,
		sasl + " --credentials-file=empty":       {"the file has no users"},
		sasl + " --credentials-file=users":       {"enable PLAIN", "enable SCRAM-SHA-256", "set ssl.client.auth"},

		sasl + " --credentials-file=users KAFKA_LISTENER_NAME_SASL_SSL_SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512": {"set ssl.client.auth"},
	} {
		wantWarnings(t, append(strings.Fields(flags), users, `empty> {"users":[]}`, "KAASD_AUTHORIZER_CLASS_NAME=acl",
			"KAASD_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true"), want...)
	}
}
