#!/bin/bash
# Brings the tools and clients of the end-to-end tests: Debian packages, jars
# of Apache Kafka by Maven, clients in Python by pip and in JavaScript by npm. Does
# nothing twice.
#
#   install.sh smoke    only what "make smoke" needs, and the Debian packages of "make lint"
#   install.sh system   only the Debian packages
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/scripts/tools/download.sh"

only=${1:-}
case $only in '' | smoke | system) ;; *) echo "$only is not one of smoke, system" >&2 && exit 2 ;; esac

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }
packages=()
need() { command -v "$1" >/dev/null || packages+=("$2"); }
need kcat kcat
need mvn maven
need javac default-jdk-headless
need python3 python3
need npm npm # with node
need g++ g++ # builds the codec of kafkajs-lz4
need make make
need curl curl
if [ "$only" != smoke ]; then
  need promtool prometheus
  need vmalert victoria-metrics
  [ "$(id -u)" != 0 ] || need mkfs.ext4 e2fsprogs # only root breaks a file system
  need chromium chromium
  need podman podman
  need buildah buildah
  need runc runc
  [ "$(id -u)" = 0 ] || need crun crun # runs containers without cgroups
  need /usr/lib/cni/bridge containernetworking-plugins
  need /usr/lib/podman/netavark netavark
  need /usr/lib/podman/aardvark-dns aardvark-dns
  need mmdebstrap mmdebstrap
  need unzip unzip
  need busybox busybox-static
  need jq jq
  need ip iproute2
  need openssl openssl
  need rpm rpm
  need systemd-analyze systemd
fi
if [ -n "${SOAK:-}" ] && [ "$(id -u)" = 0 ]; then # only root runs the power cuts and Docker Engine
  need mkfs.xfs xfsprogs
  need mkfs.btrfs btrfs-progs
  need iptables iptables
fi
python3 -m venv --help >/dev/null 2>&1 && python3 -c 'import ensurepip' 2>/dev/null || packages+=(python3-venv)
if [ ${#packages[@]} -gt 0 ]; then
  as_root apt-get update -qq
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 "${packages[@]}" >/dev/null
fi
[ "$only" != system ] || exit 0

jars() { download "$1-$2" maven_jars "$root/$3/pom.xml" "-Dkafka.version=$2"; }
jars kafka 4.4.0 scripts/tools
for version in 3.6.2 3.9.2 4.0.0 4.4.0; do jars kafka-clients $version scripts/clients/java; done
jars kafka-streams 4.4.0 test/e2e/apps/testdata/streams
python_version=$(python3 --version)
download venv python_environment "$root/scripts/clients/python/requirements.txt" "$python_version"
download node node_modules "$root/scripts/clients/node/package.json" "$(node --version)"
[ "$only" != smoke ] || exit 0

jars kafka 4.0.0 scripts/tools
jars kafka-connect 4.0.0 test/e2e/apps/testdata/connect
# old_clients DIRECTORY REQUIREMENTS. The Java is for kafka-clients 3.6, which cannot use SASL from Java 23 on.
old_clients() {
  conda_packages "$1" python=3.11 pip openjdk=17
  "$1/bin/python" -m pip install -q --disable-pip-version-check --root-user-action ignore -r "$2"
}
download old-clients old_clients "$root/scripts/tools/old-clients.txt"
download oidc python_environment "$root/scripts/tools/oidc.txt" "$python_version"
download browser node_modules "$root/test/e2e/monitoring/browser/package.json" "$(node --version)"
download kubernetes conda_packages --file "$root/scripts/tools/kubernetes.txt"
download compose conda_packages --file "$root/scripts/tools/compose.txt"
# The tests build earlier releases into this directory, by commit.
empty_directory() { mkdir "$1"; }
download releases empty_directory
"$root/scripts/install-stores.sh"
if [ -n "${SOAK:-}" ] && [ "$(id -u)" = 0 ]; then # only root runs the tests in a sandbox
  "$root/scripts/install-soak.sh"
fi
