#!/bin/bash
# Provides the servers of cluster mode as .cache/etcd/bin/etcd and .cache/minio/bin/minio.
# Each is linked from PATH if possible. Otherwise etcd is built from source, and MinIO
# comes from conda-forge.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cache=${KAASD_CACHE:-$root/.cache}
etcd=$cache/etcd/bin/etcd minio=$cache/minio/bin/minio

# supported ETCD: whether that program is etcd 3.6 or later.
supported() {
  [[ $("$1" --version 2>/dev/null) =~ etcd\ Version:\ ([0-9]+)\.([0-9]+) ]] && ((BASH_REMATCH[1] > 3 || BASH_REMATCH[1] == 3 && BASH_REMATCH[2] >= 6))
}

# link_from_path FILE: makes FILE a link to the program of the same name on PATH.
link_from_path() {
  mkdir -p "$(dirname "$1")"
  ln -s "$(command -v "$(basename "$1")")" "$1"
}

if ! supported "$etcd"; then
  rm -f "$etcd"
  if supported etcd; then
    link_from_path "$etcd"
  else
    echo "building etcd" >&2
    CGO_ENABLED=0 go build -C "$root/scripts/etcd" -buildvcs=false -trimpath -ldflags '-s -w' -o "$etcd" .
  fi
fi

if [ ! -x "$minio" ]; then
  rm -rf "$cache/minio"
  if command -v minio >/dev/null; then
    link_from_path "$minio"
  elif command -v micromamba >/dev/null; then
    echo "installing MinIO" >&2
    micromamba create -q -y -p "$cache/minio" --override-channels -c conda-forge minio-server >/dev/null
  else
    echo "put minio on PATH, or install micromamba, which fetches it from conda-forge" >&2
    exit 1
  fi
fi
