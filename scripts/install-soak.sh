#!/bin/bash
# Provides what the sandboxed tests of "make soak" need in .cache. It starts no service and registers no emulator.
#
#   coredns/      CoreDNS, for the kubelet's pods
#   docker/       Debian's Docker Engine, unpacked
#   debian-root/  the root file system of a Debian with systemd
#   network/      ip and nft, unpacked with their libraries
#   qemu/         the arm64 emulator of qemu-user-static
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
# The namespace keeps the temporary mounts of mmdebstrap off the host.
provide debian-root unshare --mount mmdebstrap --quiet --variant=apt --include=systemd,procps,passwd bookworm . http://deb.debian.org/debian
