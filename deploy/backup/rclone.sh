#!/bin/sh
# Usage: rclone.sh init|save|restore REMOTE:BUCKET
#
# Uploads a backup of the single node in KAASD_DATA_DIR with rclone. See docs/backup.md.
# Run init once, and then save from a systemd timer, or from cron under "flock -n", because runs
# must not overlap. Run restore as the broker's user, with an empty KAASD_DATA_DIR.
#
# An interrupted sync leaves a mix of two backups. So the script alternates between the directories
# 0 and 1, and the file "latest" names the complete one. rclone uploads each changed file in full.
# The script uploads nothing if a copy is of another data directory, as after the loss of a volume.
# It does not encrypt the secrets in the backup, so restrict the bucket.
# If the working directory has a kaasd.yaml, set KAASD_CONFIG to that file.
set -eu
case $#:${1:-} in
2:init)
  rclone mkdir "$2"
  files=$(rclone lsf "$2")
  # A second init must not make an older or incomplete copy the latest.
  echo "$files" | grep -qx latest || echo 0 | rclone rcat "$2/latest"
  ;;
2:save)
  copy=$KAASD_DATA_DIR/.linked
  rm -rf "$copy" # a killed run leaves it behind
  trap 'rm -rf "$copy"' EXIT
  kaasd storage backup --link "$copy"
  latest=$(rclone cat "$2/latest")
  # Only a restore gives a data directory the same salt.key. A setting can give it the same cluster.id.
  files=$(rclone lsf --recursive --max-depth 2 "$2")
  for dir in 0 1; do
    # An interrupted sync can lack that file, but the latest copy cannot.
    if [ "$dir" = "$latest" ]; then sign=$dir/.; else sign=$dir/salt.key; fi
    if echo "$files" | grep -q "^$sign" && ! rclone cat "$2/$dir/salt.key" | cmp -s - "$copy/salt.key"; then
      echo "nothing was uploaded: $2/$dir is unreadable, or its salt.key is not that of $KAASD_DATA_DIR" \
        "(if the broker has lost its data, restore it; give a new broker a new bucket)" >&2
      exit 1
    fi
  done
  rclone sync "$copy" "$2/$((1 - latest))"
  echo $((1 - latest)) | rclone rcat "$2/latest"
  kaasd storage mark-uploaded "$copy"
  ;;
2:restore)
  umask 027 # rclone keeps no file modes
  latest=$(rclone cat "$2/latest")
  rclone copy "$2/$latest" "$KAASD_DATA_DIR"
  kaasd storage verify "$KAASD_DATA_DIR"
  ;;
*)
  echo "usage: $0 init|save|restore REMOTE:BUCKET" >&2
  exit 2
  ;;
esac
