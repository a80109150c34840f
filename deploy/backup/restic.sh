#!/bin/sh
# Uploads a backup of a single node with restic, and deletes its own older snapshots. See docs/backup.md.
#
# It needs KAASD_DATA_DIR, RESTIC_REPOSITORY, RESTIC_PASSWORD_FILE, the credentials of the store, and one
# earlier "restic init". Runs must not overlap, so start it from a systemd timer, or from cron under "flock -n".
#
# - It uploads nothing if the latest snapshot is of another data directory, as after the loss of a volume. If
#   that snapshot is the wrong one, remove it with "restic forget ID".
# - The local copy can leave the broker as little as 256 MiB of free space. If you have raised
#   log.disk.reserve, keep that much more free.
# - The copy shares its files with the broker. Do not change them, as with "chown -R".
# - The script keeps the last snapshot of 24 hours, 30 days and 12 months. That takes about 41 times the size
#   of a topic that keeps one day, and for one that keeps seven, up to 113 days of its writes. If that is too
#   much, lower the --keep numbers. To keep one snapshot for good, run "restic tag --remove kaasd-hourly ID".
# - Snapshots of a machine that you have replaced stay until you run "restic forget --prune" with their IDs.
# - On an append-only store the prune always fails with a warning, so prune from a machine that may delete.
# - If a restore reports a lock, "restic unlock" removes it once it is 30 minutes old.
# - If the working directory has a kaasd.yaml, set KAASD_CONFIG to that file.
set -eu
copy=$KAASD_DATA_DIR/.linked
rm -rf "$copy" # a killed run leaves it behind
trap 'rm -rf "$copy"' EXIT
kaasd storage backup --link "$copy"
restic unlock || true # the stale lock of a killed prune would stop all backups
# Only a restore gives a data directory the same salt.key. A setting can give it the same cluster.id.
snapshots=$(restic snapshots --json --tag kaasd-hourly)
if [ "$snapshots" != '[]' ] && ! restic dump --tag kaasd-hourly latest /salt.key | cmp -s - "$copy/salt.key"; then
  echo "nothing was uploaded: the latest snapshot is unreadable, or its salt.key is not that of $KAASD_DATA_DIR" \
    "(if the broker has lost its data, restore it; give a new broker a new repository)" >&2
  exit 1
fi
# Without --ignore-ctime, restic would read every segment again.
(cd "$copy" && restic backup --host "$(uname -n)" --tag kaasd-hourly --ignore-ctime .)
kaasd storage mark-uploaded "$copy"
rm -rf "$copy"
restic forget --host "$(uname -n)" --tag kaasd-hourly --keep-hourly 24 --keep-daily 30 --keep-monthly 12 --prune ||
  echo "warning: the backup is complete, but old snapshots were not pruned" >&2
