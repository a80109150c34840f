#!/bin/sh
# Usage: compose.sh save|restore /ABSOLUTE/DIR
#
# Saves or restores the deployment of deploy/compose/teams.yaml: its records, its settings and logins, and
# deploy/compose with the tenant file and the certificate. See docs/backup.md. Run it as root in the checkout,
# with your COMPOSE_FILE exported. With a rootless engine, run it under "podman unshare" or rootlesskit.
#
# Before a restore, run "make image" on the new machine. The volumes must be empty. If you have already
# run "up" there, "docker compose down -v" deletes them with all that they hold.
#
# The image has no shell, so run restic.sh on the host. Prepare that with these commands, and repeat the
# first after each upgrade:
#
#   docker compose cp kaasd:/usr/bin/kaasd /usr/local/bin/
#   export KAASD_DATA_DIR=$(docker volume inspect -f '{{.Mountpoint}}' kaasd-teams_data)
#
# restic.sh saves no logins or settings, so keep a DIR from this script too. To restore, let restic
# write to DIR/data, and make user 65532 the owner of that directory.
set -eu
case $#:${1:-}:${2:-} in
2:save:/*)
  install -d -m 700 -o 65532 "$2"
  docker compose run --rm --no-deps -v "$2:/backup" kaasd storage backup /backup/data
  docker compose cp kaasd:/srv/kaasd/. - >"$2/config.tar"
  tar -cf "$2/compose.tar" deploy/compose
  ;;
2:restore:/*)
  docker compose run --rm --no-deps -v "$2:/backup" kaasd storage verify /backup/data
  docker compose run --rm --no-deps -v "$2:/backup" kaasd storage backup /var/lib/kaasd --data-dir /backup/data
  tar -xf "$2/compose.tar"
  docker compose create
  docker compose cp - kaasd:/srv/kaasd <"$2/config.tar"
  docker compose up -d
  ;;
*)
  echo "usage: $0 save|restore /ABSOLUTE/DIR" >&2
  exit 2
  ;;
esac
