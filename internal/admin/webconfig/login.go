package webconfig

import (
	"fmt"
	"path/filepath"

	"golang.org/x/crypto/bcrypt"
)

// GeneratedUser is the user of the login that kaasd init and the Helm chart generate.
const GeneratedUser = "kaasd"

// PasswordFile returns the file that holds the password of GeneratedUser for the web config at path.
// Local commands read it, and the broker does not.
func PasswordFile(path string) string { return filepath.Join(filepath.Dir(path), "http-password") }

// Generate returns a web config that admits GeneratedUser with that password.
func Generate(password string) (string, error) {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("basic_auth_users:\n  %s: %s\n", GeneratedUser, hash), nil
}
