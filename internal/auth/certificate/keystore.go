package certificate

import (
	"errors"
	"fmt"
)

// The password properties have the same names in brokers and clients.
const (
	storePasswordSetting = "ssl.keystore.password"
	keyPasswordSetting   = "ssl.key.password"
	trustPasswordSetting = "ssl.truststore.password"
)

var (
	errEmptyStore      = errors.New("the store holds no certificate")
	errStoreWithoutKey = errors.New("the store holds no private key (is it the trust store?)")
	errSeveralKeys     = errors.New("the store holds more than one private key (copy one to its own store with keytool -importkeystore -srcalias ALIAS)")
)

// isStore reports whether data is a PKCS12 or JKS store. The file name and
// ssl.keystore.type are unreliable: keytool writes PKCS12 to *.jks by default.
func isStore(data []byte) bool { return isJKS(data) || isPKCS12(data) }

// passwordError reports a missing or wrong password without including it.
func passwordError(what, password, setting string) error {
	if password == "" {
		return fmt.Errorf("the %s requires a password (set %s)", what, setting)
	}
	return fmt.Errorf("wrong password for the %s (check %s)", what, setting)
}
