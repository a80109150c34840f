#!/bin/bash
# Provides the servers of cluster mode in .cache:
#
#   etcd/bin/{etcd,etcdutl}       etcd 3.7
#   etcd-3.6/bin/{etcd,etcdutl}   etcd 3.6, with SOAK=1
#   minio/bin/minio               MinIO
#   seaweedfs/bin/weed            SeaweedFS
#   rclone/bin/rclone             rclone, for the documented backups
#   restic/bin/restic             restic, likewise
#
# Each is linked from PATH if possible. Otherwise etcd is built from source, and the others
# come from conda-forge. Arguments select some of these directories.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=tools/download.sh
. "$root/scripts/tools/download.sh"

# has_version ETCD VERSION: whether that program is a release of a minor version.
has_version() { [[ $("$1" --version 2>/dev/null) == "etcd Version: $2."* ]]; }

# is_on_path PROGRAM: whether PATH has it outside the cache.
is_on_path() { command -v "$1" >/dev/null && [[ $(command -v "$1") != "$cache"/* ]]; }

# link_from_path DIRECTORY PROGRAM...
link_from_path() {
  local program
  [ ! -L "$cache/$1" ] || rm "$cache/$1" # other clones use the download
  mkdir -p "$cache/$1/bin"
  for program in "${@:2}"; do ln -sf "$(command -v "$program")" "$cache/$1/bin"; done
}

# build_etcd DIRECTORY MODFILE SOURCE...
build_etcd() {
  echo "building etcd" >&2
  CGO_ENABLED=0 go build -C "$root/scripts/etcd" -modfile "$2" -buildvcs=false -trimpath -ldflags '-s -w' -o "$1/bin/etcd" .
  ln -s etcd "$1/bin/etcdutl"
}

# install_etcd DIRECTORY VERSION MODFILE
install_etcd() {
  if is_on_path etcdutl && has_version etcd "$2"; then
    link_from_path "$1" etcd etcdutl
  else
    download "$1" build_etcd "$root/scripts/etcd/$3" "$root"/scripts/etcd/*.go
  fi
}

# install_package DIRECTORY PROGRAM PACKAGE
install_package() {
  if is_on_path "$2"; then
    link_from_path "$1" "$2"
  else
    download "$1" conda_packages "$3"
  fi
}

[ $# -gt 0 ] || set -- etcd minio seaweedfs rclone restic ${SOAK:+etcd-3.6}
for name; do
  case $name in
  etcd) install_etcd etcd 3.7 go.mod ;;
  etcd-3.6) install_etcd etcd-3.6 3.6 3.6.mod ;;
  minio) install_package minio minio minio-server ;;
  seaweedfs) install_package seaweedfs weed seaweedfs ;;
  rclone) install_package rclone rclone rclone ;;
  restic) install_package restic restic restic ;;
  *) echo "$name is not one of etcd, etcd-3.6, minio, seaweedfs, rclone, restic" >&2 && exit 2 ;;
  esac
done
