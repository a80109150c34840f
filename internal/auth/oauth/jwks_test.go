package oauth

import "testing"

func FuzzParseKeys(f *testing.F) {
	f.Add(`{"keys":[{"kty":"oct","k":"c2VjcmV0"},null,{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`)
	f.Add(`{"keys":[{"kty":"new"},{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		keys, err := parseKeys([]byte(text))
		if (err == nil) != (len(keys) > 0) {
			t.Errorf("got %d keys and the error %v", len(keys), err)
		}
		for _, key := range keys {
			if !key.IsPublic() {
				t.Errorf("got a %T, want a public key", key.Key)
			}
		}
	})
}
