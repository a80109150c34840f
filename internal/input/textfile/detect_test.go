package textfile

import "testing"

func TestDetect(t *testing.T) {
	for in, want := range map[string]Kind{
		"":                                      Unknown,
		"000000000000\n":                        Unknown,
		"# node.id=1\n":                         Unknown,
		"security.protocol=SSL\r\nnode.id = 1":  BrokerProperties,
		"\ufeffsecurity.protocol=SSL":           ClientProperties,
		"quota.model: kafka\n":                  BrokerYAML,
		"export KAFKA_NODE_ID=1":                Environment,
		"KafkaServer {\n};":                     JAAS,
		"apiVersion: a/v1\nkind: KafkaUser\n":   KafkaUser,
		`{"items":[{"kind": "KafkaUser"}]}`:     KafkaUser,
		`{"version":1,"users":[{"quotas":{}}]}`: Credentials,
		`{"quotas":[]}`:                         Quotas,
		"Configs for client-id 'a' are b=1":     Quotas,
		"basic_auth_users:\n  a: b":             WebConfig,
		"a\n-----BEGIN PRIVATE KEY-----\r\n":    PEM,
		"0\x82\x03\x010\x82\x02\x01\xa0\x03":    DER,
		"\xfe\xed\xfe\xed\x00\x00\x00\x02":      JKS,
		"0\x82\x0a\x01\x02\x01\x030\x82\x09":    PKCS12,
		"0\x80\x02\x01\x030\x80\x06\x09\x2a":    PKCS12,
	} {
		if got := Detect([]byte(in)); got != want {
			t.Errorf("%q: got %v, want %v", in, got, want)
		}
		if err := Mismatch([]byte(in), "quotas", Quotas); (err == nil) != (want == Unknown || want == Quotas) {
			t.Errorf("%q: Mismatch returned %v", in, err)
		}
	}
}
