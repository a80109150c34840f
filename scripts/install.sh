#!/bin/bash
# Brings the tools and clients of the end-to-end tests: Debian packages, jars
# of Apache Kafka by Maven, clients in Python by pip and in JavaScript by npm. Does
# nothing twice.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cache=${KAASD_CACHE:-$root/.cache}
mkdir -p "$cache"

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }
packages=()
need() { command -v "$1" >/dev/null || packages+=("$2"); }
need kcat kcat
need promtool prometheus
need chromium chromium
need podman podman
need buildah buildah
need runc runc
need /usr/lib/cni/bridge containernetworking-plugins
need /usr/lib/podman/netavark netavark
need /usr/lib/podman/aardvark-dns aardvark-dns
need mmdebstrap mmdebstrap
need unzip unzip
need busybox busybox-static
need mvn maven
need javac default-jdk-headless
need python3 python3
need npm npm # with node
need g++ g++ # builds the codec of kafkajs-lz4
need make make
need curl curl
need jq jq
need openssl openssl
need rpm rpm
need systemd-analyze systemd
if [ -n "${SOAK:-}" ] && [ "$(id -u)" = 0 ]; then # only root runs the power cuts and Docker Engine
  need mkfs.ext4 e2fsprogs
  need mkfs.xfs xfsprogs
  need iptables iptables
fi
python3 -m venv --help >/dev/null 2>&1 && python3 -c 'import ensurepip' 2>/dev/null || packages+=(python3-venv)
if [ ${#packages[@]} -gt 0 ]; then
  as_root apt-get update -qq
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 "${packages[@]}" >/dev/null
fi
[ "${1:-}" != system ] || exit 0 # "install.sh system" installs only the Debian packages

# jars FOLDER POM VERSION: that version and what it needs.
jars() {
  [ -d "$cache/$1" ] && return
  rm -rf "$cache/$1.part"
  mvn -q -B -Dstyle.color=never -f "$root/scripts/$2" "-Dkafka.version=$3" dependency:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$cache/$1.part" >/dev/null
  mv "$cache/$1.part" "$cache/$1"
}
for version in 4.0.0 4.4.0; do jars "kafka-$version" tools/pom.xml $version; done
for version in 3.6.2 3.9.2 4.0.0 4.4.0; do jars "kafka-clients-$version" clients/java/pom.xml $version; done
jars kafka-streams-4.4.0 ../test/e2e/apps/testdata/streams/pom.xml 4.4.0
jars kafka-connect-4.0.0 ../test/e2e/apps/testdata/connect/pom.xml 4.0.0

# once FOLDER LIST COMMAND...: COMMAND, unless FOLDER is there as LIST wants it.
once() {
  cmp -s "$2" "$cache/$1/complete" && return
  "${@:3}"
  cp "$2" "$cache/$1/complete"
}
python_clients() {
  local python=$cache/venv/bin/python pip
  pip=("$python" -m pip install -q --disable-pip-version-check)
  [ -x "$python" ] || python3 -m venv "$cache/venv"
  "${pip[@]}" -r "$1"
  [ -d "$cache/kafka-python-2" ] || "${pip[@]}" --target "$cache/kafka-python-2" 'kafka-python==2.0.2'
  # The last with a wheel for Python 3.11 and none for 3.12: later ones build it.
  [ -d "$cache/librdkafka-2.0" ] || "${pip[@]}" --target "$cache/librdkafka-2.0" 'confluent-kafka==2.0.2'
}
node_clients() {
  local prefix
  prefix=$(dirname "$(dirname "$(readlink -f "$(command -v node)")")")
  mkdir -p "$cache/node"
  cp "$1" "$cache/node/package.json"
  npm_config_nodedir=$prefix npm install --prefix "$cache/node" --no-audit --no-fund --no-package-lock --loglevel error >/dev/null
}
browser_driver() {
  install -D -m 644 "$1" "$cache/browser/package.json"
  npm install --prefix "$cache/browser" --no-audit --no-fund --no-package-lock --loglevel error >/dev/null
}
once browser "$root/test/e2e/monitoring/browser/package.json" browser_driver "$root/test/e2e/monitoring/browser/package.json"
once venv "$root/scripts/clients/python/requirements.txt" python_clients "$root/scripts/clients/python/requirements.txt"
once node "$root/scripts/clients/node/package.json" node_clients "$root/scripts/clients/node/package.json"
kubernetes_tools() {
  command -v micromamba >/dev/null || { echo "install micromamba: it fetches helm, kube-apiserver and etcd from conda-forge" >&2; return 1; }
  rm -rf "$cache/kubernetes"
  micromamba create -q -y -p "$cache/kubernetes" -c conda-forge --file "$1" >/dev/null
}
once kubernetes "$root/scripts/tools/kubernetes.txt" kubernetes_tools "$root/scripts/tools/kubernetes.txt"
compose() {
  rm -rf "$cache/compose"
  micromamba create -q -y -p "$cache/compose" -c conda-forge --file "$1" >/dev/null
}
once compose "$root/scripts/tools/compose.txt" compose "$root/scripts/tools/compose.txt"
oidc_provider() {
  python3 -m venv "$cache/oidc"
  "$cache/oidc/bin/python" -m pip install -q --disable-pip-version-check -r "$1"
}
once oidc "$root/scripts/tools/oidc.txt" oidc_provider "$root/scripts/tools/oidc.txt"
lag_monitor() { "$cache/venv/bin/python" -m pip install -q --disable-pip-version-check --upgrade --target "$cache/lag-monitor" -r "$1"; }
[ -z "${SOAK:-}" ] || once lag-monitor "$root/scripts/tools/lag-monitor.txt" lag_monitor "$root/scripts/tools/lag-monitor.txt"
"$root/scripts/install-stores.sh"
if [ -n "${SOAK:-}" ] && [ "$(id -u)" = 0 ]; then # only root runs the tests in a sandbox
  "$root/scripts/install-soak.sh"
fi
