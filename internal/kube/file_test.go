package kube

import "testing"

func TestSyntaxErrorQuotesNothingOfTheSecret(t *testing.T) {
	_, err := decodeFile([]byte(`{"users":[{"scram":{"storedKey":"ab\uKEY="}}]}`))
	if want := "the file is not JSON"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
