package auth

import (
	"errors"
	"strings"
	"testing"
)

func FuzzBearerLogin(f *testing.F) {
	known := map[string]bool{
		"n,,\x01auth=Bearer good\x01\x01":                  true,
		"n,a=alice,\x01host=h\x01auth=bearer good\x01\x01": true,
		"n,a=bob,\x01auth=Bearer good\x01\x01":             false,
		"n,,\x01auth=Basic good\x01\x01":                   false,
		"n,,\x01auth=Bearer bad\x01\x01":                   false,
		"p=x,,\x01auth=Bearer good\x01\x01":                false,
		"n,,\x01auth=Bearer good":                          false,
	}
	for message := range known {
		f.Add(message)
	}
	validate := func(token string) (Token, error) {
		if token != "good" {
			return Token{}, errors.New("invalid")
		}
		return Token{Subject: "alice"}, nil
	}
	f.Fuzz(func(t *testing.T, message string) {
		e, err := NewExchange(OAuthBearer, nil, Options{ValidateBearer: validate})
		if err != nil {
			t.Fatal(err)
		}
		_, done, err := e.Step([]byte(message))
		if want, ok := known[message]; ok && done != want || done && (!strings.Contains(message, "good") || e.Principal().Name != "alice") {
			t.Errorf("%q: done = %t, error %v", message, done, err)
		}
		if _, _, err := e.Step([]byte("n,,\x01auth=Bearer good\x01\x01")); err == nil {
			t.Error("a second token is accepted")
		}
	})
}
