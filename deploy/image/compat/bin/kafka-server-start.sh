#!/bin/bash
# Starts kaasd with the arguments of Kafka's script: [-daemon] FILE [--override KEY=VALUE]...
set -eu
usage() {
  echo "usage: ${0##*/} [-daemon] server.properties [--override KEY=VALUE]..." >&2
  exit 2
}
daemon=false
if [ "${1:-}" = -daemon ]; then
  daemon=true
  shift
fi
[ $# -gt 0 ] || usage
file=("$1")
shift
# The files that Kafka's images ship or generate do not exist here. The image's defaults replace them.
case $(realpath -ms "${file[0]}") in
/opt/kafka/config/server.properties | /opt/kafka/config/kraft/server.properties | /opt/bitnami/kafka/config/server.properties | \
  /etc/kafka/server.properties | /etc/kafka/kraft/server.properties | /etc/kafka/kafka.properties)
  [ -e "${file[0]}" ] || file=()
  ;;
esac
while [ $# -gt 0 ]; do
  case $1 in
  --override) [ $# -gt 1 ] || usage; property=$2; shift 2 ;;
  --override=*) property=${1#*=}; shift ;;
  *) usage ;;
  esac
  [[ $property == ?*=* ]] || usage
  key=${property%%=*}
  key=${key//[.-]/_}
  unset "KAFKA_CFG_${key^^}"
  export "KAFKA_${key^^}=${property#*=}"
  # Unlike other variables, this one is meant to replace the file's value.
  export KAASD_OVERRIDES="${KAASD_OVERRIDES:-} KAFKA_${key^^}"
done
if $daemon; then
  /usr/bin/kaasd start "${file[@]}" </dev/null &
else
  exec /usr/bin/kaasd start "${file[@]}"
fi
