#!/bin/sh
# Regenerates the test stores with keytool and openssl, following the steps in
# the SSL section of Kafka's manual. Every store has the password store-secret.
set -eu
cd "$(dirname "$0")"
rm -f ./*.jks ./*.p12
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

kt() { keytool -noprompt -storepass store-secret "$@"; }
p12() { openssl pkcs12 -export -passout pass:store-secret "$@"; }

# sign turns $tmp/csr into $tmp/crt.
sign() {
	openssl x509 -req -in "$tmp/csr" -CA ca.crt -CAkey "$tmp/ca.key" -days 36500 \
		-copy_extensions copy -out "$tmp/crt"
}

# keystore creates a key, then imports the CA and the signed certificate.
keystore() {
	kt "$@" -alias localhost -genkeypair -keyalg RSA -dname CN=localhost
	kt "$@" -alias localhost -certreq -ext SAN=DNS:localhost,IP:127.0.0.1 -file "$tmp/csr"
	sign
	kt "$@" -alias CARoot -importcert -file ca.crt
	kt "$@" -alias localhost -importcert -file "$tmp/crt"
}

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -days 36500 -keyout "$tmp/ca.key" -out ca.crt
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -days 36500 -keyout "$tmp/other.key" -out "$tmp/other.crt"

keystore -keystore keystore.p12 -storetype PKCS12
keystore -keystore keystore.jks -storetype JKS -keypass key-secret
kt -keystore ca-first.p12 -storetype PKCS12 -alias other -importcert -file "$tmp/other.crt"
keystore -keystore ca-first.p12
kt -keystore truststore.p12 -storetype PKCS12 -alias CARoot -importcert -file ca.crt
kt -keystore truststore.jks -storetype JKS -alias CARoot -importcert -file ca.crt
for ext in jks p12; do
	cp "keystore.$ext" "two-keys.$ext"
	kt -keystore "two-keys.$ext" -alias second -genkeypair -keyalg EC -dname CN=second -keypass store-secret
done

openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
	-addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout "$tmp/key" -out "$tmp/csr"
sign
cat "$tmp/other.crt" ca.crt >"$tmp/bundle"
p12 -in "$tmp/crt" -inkey "$tmp/key" -certfile "$tmp/bundle" -out openssl.p12
p12 -in "$tmp/crt" -inkey "$tmp/key" -certfile ca.crt -legacy -out openssl-legacy.p12
p12 -in ca.crt -nokeys -out openssl-no-key.p12
kt -importkeystore -srckeystore openssl.p12 -srcstorepass store-secret -destkeystore converted.jks -deststoretype JKS
chmod 644 ./*.jks ./*.p12
