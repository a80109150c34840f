#!/bin/sh
# Usage: package.sh save|restore DIR
#
# Saves or restores the records and /etc/kaasd of the deb or rpm package. Run it as root. See docs/backup.md.
# Before a restore, install the package on the new machine, but do not start the service or run "kaasd init".
set -eu
case $#:${1:-} in
2:save)
  install -d -m 700 "$2"
  kaasd storage backup "$2/data"
  tar -cf "$2/config.tar" -C /etc kaasd
  ;;
2:restore)
  kaasd storage verify "$2/data"
  kaasd storage backup /var/lib/kaasd --data-dir "$2/data"
  chown -R kaasd: /var/lib/kaasd
  tar -xf "$2/config.tar" -C /etc
  systemctl enable --now kaasd
  ;;
*)
  echo "usage: $0 save|restore DIR" >&2
  exit 2
  ;;
esac
