# Three brokers on one etcd member and MinIO, for local use. Neither store is replicated.
#   make image && docker compose -f deploy/compose/cluster.yaml up
# Clients connect to localhost:19092 from the host, and to kaasd-1:9092 from other services.
# The web UI is at http://localhost:19404/ui/.
# MinIO is no longer maintained. This file keeps its volumes usable; start a new cluster with cluster-seaweedfs.yaml.
name: kaasd-cluster

x-broker: &broker
  image: kaasd:latest
  depends_on: [etcd, minio]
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
    KAASD_CLUSTER_S3_ENDPOINT: http://minio:9000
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
      ETCD_AUTO_COMPACTION_RETENTION: 5m
      ETCD_LOG_LEVEL: warn
    volumes:
      - etcd-data:/data
  minio:
    image: ${MINIO_IMAGE:-quay.io/minio/minio:RELEASE.2025-01-20T14-49-07Z}
    entrypoint: [sh, -c]
    command: ["mkdir -p /data/kaasd && exec minio server --quiet /data"] # the directory is the bucket
    environment:
      MINIO_ROOT_USER: kaasd
      MINIO_ROOT_PASSWORD: local-demo-only
      MINIO_UPDATE: "off"
      MINIO_BROWSER: "off"
      MINIO_CALLHOME_ENABLE: "off"
    volumes:
      - minio-data:/data

volumes:
  etcd-data:
  minio-data:
