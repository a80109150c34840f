#!/bin/sh
# Usage: container.sh save|restore /ABSOLUTE/DIR
#
# Saves or restores the container of docs/install.md#users-in-your-own-directory: the volume kaasd-records and
# the directory "users". Run it as root in the directory that contains "users". With a rootless engine, run
# it under "podman unshare" or rootlesskit, and give DIR's parent to the engine's user.
#
# Before a restore, run "make image" on the new machine. Afterward, repeat the container's "docker run",
# with the same user ID as before.
set -eu
case $#:${1:-}:${2:-} in
2:save:/*)
  owner=$(stat -c %u:%g users)
  install -d -m 700 "$2"
  chown "$owner" "$2"
  docker run --rm --user "$owner" -v kaasd-records:/var/lib/kaasd -v "$2:/saved" kaasd:latest storage backup /saved/data
  cp -a users "$2"
  ;;
2:restore:/*)
  cp -a "$2/users" .
  owner=$(stat -c %u:%g users)
  docker run --rm --user "$owner" -v kaasd-records:/var/lib/kaasd -v "$2:/saved" kaasd:latest \
    storage backup /var/lib/kaasd --data-dir /saved/data
  ;;
*)
  echo "usage: $0 save|restore /ABSOLUTE/DIR" >&2
  exit 2
  ;;
esac
