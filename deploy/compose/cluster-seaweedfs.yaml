# Three brokers on one etcd member and SeaweedFS, for local use. Neither store is replicated.
#   make image && docker compose -f deploy/compose/cluster-seaweedfs.yaml up
# Clients connect to localhost:19092 from the host, and to kaasd-1:9092 from other services.
# The web UI is at http://localhost:19404/ui/.
# Docker from Ubuntu's snap rejects the line security_opt with "operation not permitted". Remove it there.
name: kaasd-seaweedfs # its volumes are apart from those of cluster.yaml, because an etcd belongs to one bucket

x-broker: &broker
  image: kaasd:latest
  depends_on: [etcd, seaweedfs]
  restart: on-failure # the stores may still be starting
  stop_grace_period: 35s # longer than shutdown.timeout
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes:
    - ./cluster-s3-credentials:/run/s3-credentials:ro # after you replace this file, restart the brokers
  environment:
    KAASD_LISTENERS: INTERNAL://:9092,HOST://:9093
    KAASD_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT
    KAASD_QUOTA_MODEL: kafka
    KAASD_MEMORY_LIMIT: 512MiB
    KAASD_CLUSTER_LISTEN: ":9095"
    KAASD_CLUSTER_CACHE_BYTES: 1GiB
    KAASD_CLUSTER_ETCD_ENDPOINTS: http://etcd:2379
    KAASD_CLUSTER_S3_ENDPOINT: http://seaweedfs:8333
    KAASD_CLUSTER_S3_BUCKET: kaasd
    KAASD_CLUSTER_S3_CREDENTIALS_FILE: /run/s3-credentials

services:
  kaasd-1:
    <<: *broker
    command: start --node-id=1 --cluster-advertise=kaasd-1:9095 --advertised-listeners=INTERNAL://kaasd-1:9092,HOST://127.0.0.1:19092
    ports: ["127.0.0.1:19092:9093", "127.0.0.1:19404:9404"]
  kaasd-2:
    <<: *broker
    command: start --node-id=2 --cluster-advertise=kaasd-2:9095 --advertised-listeners=INTERNAL://kaasd-2:9092,HOST://127.0.0.1:29092
    ports: ["127.0.0.1:29092:9093", "127.0.0.1:29404:9404"]
  kaasd-3:
    <<: *broker
    command: start --node-id=3 --cluster-advertise=kaasd-3:9095 --advertised-listeners=INTERNAL://kaasd-3:9092,HOST://127.0.0.1:39092
    ports: ["127.0.0.1:39092:9093", "127.0.0.1:39404:9404"]
  etcd:
    image: ${ETCD_IMAGE:-gcr.io/etcd-development/etcd:v3.7.5}
    environment:
      ETCD_DATA_DIR: /data
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
      ETCD_LOG_LEVEL: warn
    volumes:
      - etcd-data:/data
  seaweedfs:
    image: ${SEAWEEDFS_IMAGE:-chrislusf/seaweedfs:4.18}
    entrypoint: [sh, -c]
    # The master, volume server and filer need no password, so they listen on loopback.
    # The bucket is created once SeaweedFS syncs each write to disk, which is not its default.
    command:
      - |
        ask() { echo "$$1" | weed shell -master=127.0.0.1:9333 -filer=127.0.0.1:8888 2>/dev/null; }
        until ask fs.configure | grep -q '"fsync": *true'; do
          ask 'fs.configure -locationPrefix=/buckets/kaasd/ -fsync -volumeGrowthCount=1 -apply'
          sleep 1
        done && until ask s3.bucket.list | grep -qw kaasd; do
          ask 's3.bucket.create -name=kaasd'
          sleep 1
        done &
        exec weed server -dir=/data -ip=127.0.0.1 -master.peers=none -master.telemetry=false \
          -master.volumeSizeLimitMB=1024 -volume.max=0 -s3 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0
    environment:
      AWS_ACCESS_KEY_ID: kaasd
      AWS_SECRET_ACCESS_KEY: local-demo-only
    volumes:
      - seaweedfs-data:/data

volumes:
  etcd-data:
  seaweedfs-data:
