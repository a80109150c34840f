#!/bin/sh
# Usage: certificate.sh server NAMES    writes tls.crt and tls.key
#        certificate.sh client USER     writes USER.crt and USER.key, and USER.properties for Java
#
# Signs a certificate for 90 days with the CA in the current directory, which it first creates as
# ca.crt and ca.key if there is none. NAMES are what clients connect to, such as DNS:localhost,IP:127.0.0.1.
# A client's subject is CN=USER,OU=services,O=example. See docs/security.md.
#
# To renew a certificate, run the command again. Between the renames of the two files, a running
# broker may log that the key does not match. It keeps the old pair until the new one is complete.
set -eu
umask 077

# sign NAME SUBJECT EXTENSIONS
sign() {
  if [ ! -e ca.crt ]; then
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj '/CN=Example CA' -keyout ca.key -out ca.crt
  fi
  work=$(mktemp -d ./certificate.XXXXXX)
  trap 'rm -r "$work"' EXIT
  echo "$3" >"$work/extensions"
  openssl req -newkey rsa:2048 -nodes -subj "$2" -keyout "$work/key" -out "$work/request"
  openssl x509 -req -in "$work/request" -CA ca.crt -CAkey ca.key -CAcreateserial -days 90 \
    -extfile "$work/extensions" -out "$work/certificate"
  mv "$work/certificate" "$1.crt"
  mv "$work/key" "$1.key"
}

case $#:${1:-} in
2:server)
  sign tls /CN=kaasd "subjectAltName=$2"
  ;;
2:client)
  sign "$2" "/O=example/OU=services/CN=$2" extendedKeyUsage=clientAuth
  # Java needs the key and the certificate in one file, key first.
  cat "$2.key" "$2.crt" >"$2.pem"
  cat >"$2.properties" <<END
security.protocol=SSL
ssl.truststore.type=PEM
ssl.truststore.location=ca.crt
ssl.keystore.type=PEM
ssl.keystore.location=$2.pem
END
  ;;
*)
  echo "usage: $0 server NAMES | client USER" >&2
  exit 2
  ;;
esac
