#!/bin/sh
# Usage: renew-client-files.sh USER TLS_SECRET ADDRESS
#
# Writes the brokers' current CA and address into the client files in a KafkaUser's Secret, and keeps its
# password. It needs the kaasd command. Restart the user's applications afterward. For example:
#
#   renew-client-files.sh alice kaasd-tls kaasd.kafka.svc:9092
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

[ $# -eq 3 ] || { echo "usage: $0 USER TLS_SECRET ADDRESS" >&2; exit 2; }
user=$1 tls=$2 address=$3
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

ca=$(kube get secret "$tls" -o 'jsonpath={.data.ca\.crt}')
old=$(kube get secret "$user" -o 'jsonpath={.data.client\.properties}')
echo "$ca" | base64 -d | sed -n '/BEGIN CERT/,/END CERT/p' >"$work/ca.crt"
echo "$old" | base64 -d |
  kaasd profile convert - --client-ca "$work/ca.crt" --client-address "$address" --client-properties "$work/client.properties"
kaasd profile convert "$work/client.properties" --client-format env --client-properties "$work/client.env"
kube create secret generic "$user" --from-file "$work/ca.crt,$work/client.properties,$work/client.env" \
  --from-literal "bootstrap.servers=$address" --dry-run=client -o json >"$work/patch.json"
kube patch secret "$user" --patch-file "$work/patch.json"
