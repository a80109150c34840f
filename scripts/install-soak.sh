#!/bin/bash
# Provides what the sandboxed tests of "make soak" need in .cache. It starts no service and registers no emulator.
#
#   coredns/         CoreDNS, for the kubelet's pods
#   crane/           crane, for "make publish"
#   debian-root/     the root file system of a Debian with systemd
#   docker/          Debian's Docker Engine, unpacked
#   haproxy/         Debian's HAProxy, unpacked with its libraries
#   kafka-provider/  OpenTofu's provider Mongey/kafka
#   kaskade/         the terminal console
#   network/         ip and nft, unpacked with their libraries
#   opentofu/        OpenTofu
#   qemu/            the arm64 emulator of qemu-user-static
#   registry/        Debian's container registry, unpacked
#   rsyslog/         Debian's rsyslog, unpacked with its libraries
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=tools/download.sh
. "$root/scripts/tools/download.sh"

# provide NAME COMMAND...: downloads NAME by running COMMAND in an empty directory.
provide() { download "$1" run_inside "${@:2}"; }
run_inside() {
  mkdir "$1"
  (cd "$1" && "${@:2}")
}

unpack() {
  apt-get download -qq -o APT::Sandbox::User=root "$@" || return
  for package in *.deb; do
    dpkg-deb -x "$package" . && rm "$package" || return
  done
}

unpack_emulator() { unpack qemu-user-static && find usr/bin ! -type d ! -name qemu-aarch64-static -delete; }

provide network unpack nftables libnftables1 libnftnl11 libmnl0 libxtables12 libjansson4 libedit2 iproute2 libbpf1 libelf1 libbsd0
download coredns conda_packages coredns
provide qemu unpack_emulator
provide docker unpack docker.io containerd tini libdevmapper1.02.1
provide haproxy unpack haproxy liblua5.3-0 libopentracing-c-wrapper0 libopentracing1
provide registry unpack docker-registry
provide rsyslog unpack rsyslog rsyslog-kafka libestr0 libfastjson4 # kcat has brought librdkafka
download crane conda_packages --file "$root/scripts/tools/crane.txt"
# The namespace keeps the temporary mounts of mmdebstrap off the host.
provide debian-root unshare --mount mmdebstrap --quiet --variant=apt --include=systemd,procps,passwd bookworm . http://deb.debian.org/debian

# go_tool DIRECTORY MODULE VERSION: builds a program that "go install" cannot.
go_tool() {
  mkdir "$1"
  go mod init -C "$1" tool
  go get -C "$1" -tool "$2@$3"
  CGO_ENABLED=0 go build -C "$1" -buildvcs=false -trimpath -ldflags '-s -w' -o . "$2"
}

# The tools of test/e2e/teamtools/README.md.
download opentofu conda_packages --file "$root/scripts/tools/opentofu.txt"
download kaskade python_environment "$root/scripts/tools/kaskade.txt" "$(python3 --version)"
download kafka-provider go_tool github.com/Mongey/terraform-provider-kafka v0.13.1
