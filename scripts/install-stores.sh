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
cache=${KAASD_CACHE:-$root/.cache}

# has_version ETCD VERSION: whether that program is a release of a minor version.
has_version() { [[ $("$1" --version 2>/dev/null) == "etcd Version: $2."* ]]; }

# install_etcd DIRECTORY VERSION MODFILE
install_etcd() {
  local bin=$cache/$1/bin
  if has_version "$bin/etcd" "$2" && [ -x "$bin/etcdutl" ]; then
    return
  fi
  mkdir -p "$bin"
  if has_version etcd "$2" && command -v etcdutl >/dev/null; then
    ln -sf "$(command -v etcd)" "$(command -v etcdutl)" "$bin"
    return
  fi
  echo "building etcd $2" >&2
  CGO_ENABLED=0 go build -C "$root/scripts/etcd" -modfile "$3" -buildvcs=false -trimpath -ldflags '-s -w' -o "$bin/etcd.new" .
  mv "$bin/etcd.new" "$bin/etcd"
  ln -sf etcd "$bin/etcdutl"
}

# install_package DIRECTORY PROGRAM PACKAGE
install_package() {
  local dir=$cache/$1
  if [ -x "$dir/bin/$2" ]; then
    return
  fi
  rm -rf "$dir"
  if command -v "$2" >/dev/null; then
    mkdir -p "$dir/bin"
    ln -s "$(command -v "$2")" "$dir/bin"
  elif command -v micromamba >/dev/null; then
    echo "installing $3" >&2
    micromamba create -q -y -p "$dir" --override-channels -c conda-forge "$3" >/dev/null
  else
    echo "put $2 on PATH, or install micromamba, which fetches it from conda-forge" >&2
    exit 1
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
