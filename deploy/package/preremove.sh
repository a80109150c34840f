#!/bin/sh
# Stops the service on removal ("remove" from dpkg, 0 from rpm), but not on an upgrade.
set -e
case $1 in
  remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now kaasd.service ;;
esac
