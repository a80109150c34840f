#!/bin/sh
# Creates the service's user, and restarts the service if it is running.
set -e
getent group kaasd >/dev/null || groupadd --system kaasd
getent passwd kaasd >/dev/null ||
  useradd --system --gid kaasd --home-dir /var/lib/kaasd --no-create-home --shell /usr/sbin/nologin kaasd
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  systemctl --no-block try-restart kaasd.service || true # fails if the unit is masked
fi
