# The image of backup.yaml and restore.yaml: a shell, restic, and the broker's release of kaasd.
FROM docker.io/restic/restic:latest
COPY --from=kaasd:latest /usr/bin/kaasd /usr/bin/kaasd
