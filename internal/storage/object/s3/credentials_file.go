package s3

import (
	"cmp"
	"errors"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

const maxCredentialsBytes = 1 << 20

// CheckCredentialsFile reports whether a credentials file is readable and valid.
func CheckCredentialsFile(path string) error {
	_, err := readCredentials(path)
	return err
}

func readCredentials(path string) (credentials.Value, error) {
	data, err := watch.Read(path, maxCredentialsBytes)
	if err != nil {
		return credentials.Value{}, err
	}
	value, err := parseCredentials(data)
	return value, textfile.WithPath(path, err)
}

// parseCredentials reads the default profile of an AWS credentials file. Unlike the
// parser of minio-go, it never quotes the file in errors or runs a credential_process.
func parseCredentials(data []byte) (credentials.Value, error) {
	profile, err := parseDefaultProfile(data)
	value := credentials.Value{
		AccessKeyID:     profile["aws_access_key_id"],
		SecretAccessKey: profile["aws_secret_access_key"],
		SessionToken:    profile["aws_session_token"],
	}
	switch {
	case err != nil:
	case profile["role_arn"] != "", profile["credential_process"] != "":
		err = errors.New("role_arn and credential_process are not supported (use an access key, or cluster.s3.auth=role)")
	case value.AccessKeyID == "" || value.SecretAccessKey == "":
		err = errors.New("expected a [default] profile with aws_access_key_id and aws_secret_access_key")
	default:
		return value, nil
	}
	return credentials.Value{}, cmp.Or(textfile.Mismatch(data, "an AWS credentials file"), err)
}

func parseDefaultProfile(data []byte) (map[string]string, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	profile, inDefault := map[string]string{}, false
	for i, line := range strings.Split(string(data), "\n") {
		switch line = strings.TrimSpace(line); {
		case line == "", line[0] == '#', line[0] == ';':
		case line[0] == '[':
			name, _, _ := strings.Cut(line[1:], "]")
			inDefault = strings.TrimSpace(name) == "default"
		case inDefault:
			at := strings.IndexAny(line, "=:")
			if at < 0 {
				return nil, &textfile.SyntaxError{Line: i + 1, Reason: "expected key = value"}
			}
			key, value := strings.ToLower(strings.TrimSpace(line[:at])), parseValue(line[at+1:])
			if old, ok := profile[key]; ok && old != value {
				return nil, &textfile.SyntaxError{Line: i + 1, Reason: "this key is already set in the [default] profile"}
			}
			profile[key] = value
		}
	}
	return profile, nil
}

var valueSyntax = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)'|(.*?))(?:\s+[#;].*)?$`)

// parseValue removes quotes and a trailing comment.
func parseValue(text string) string {
	return valueSyntax.ReplaceAllString(strings.TrimSpace(text), "$1$2$3")
}
