#!/bin/bash
# Provides what the Docker and systemd tests of "make soak" need in .cache. It installs and starts no service.
#
#   docker/       Debian's Docker Engine, unpacked
#   debian-root/  the root file system of a Debian with systemd
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cache=${KAASD_CACHE:-$root/.cache}

# provide NAME COMMAND...: unless NAME exists, runs COMMAND in an empty directory that then gets that name.
provide() {
  local dir=$cache/$1
  [ ! -d "$dir" ] || return 0
  rm -rf --one-file-system "$dir.part"
  mkdir -p "$dir.part"
  (cd "$dir.part" && "${@:2}")
  mv "$dir.part" "$dir"
}

unpack() {
  apt-get download -qq -o APT::Sandbox::User=root "$@" || return
  for package in *.deb; do
    dpkg-deb -x "$package" . && rm "$package" || return
  done
}

provide docker unpack docker.io containerd tini libdevmapper1.02.1
# The namespace keeps the temporary mounts of mmdebstrap off the host.
provide debian-root unshare --mount mmdebstrap --quiet --variant=apt --include=systemd,procps,passwd bookworm . http://deb.debian.org/debian
