# Keeps the records of teams.yaml in a bucket, so that they outlive this machine.
# See "One broker with a bucket" in docs/cluster.md.
services:
  kaasd:
    depends_on:
      etcd: {condition: service_started}
    environment:
      KAASD_CLUSTER_ETCD_ENDPOINTS: http://etcd:2379
      KAASD_CLUSTER_S3_ENDPOINT: ${S3_ENDPOINT:?set it to the URL of the object store}
      KAASD_CLUSTER_S3_BUCKET: ${S3_BUCKET:?set it to the name of the bucket}
      KAASD_CLUSTER_S3_CREDENTIALS_FILE: /etc/kaasd/s3/credentials
      KAASD_CLUSTER_WAL_INTERVAL: 250ms # a shorter one lowers the latency and raises the bill
    networks: [default, etcd]
    volumes:
      - ./s3:/etc/kaasd/s3:ro
  etcd:
    image: ${ETCD_IMAGE:-gcr.io/etcd-development/etcd:v3.7.5}
    restart: unless-stopped
    environment:
      ETCD_DATA_DIR: /data
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
      ETCD_LOG_LEVEL: warn
    networks: [etcd]
    volumes:
      - etcd:/data

networks:
  etcd: {internal: true} # etcd has no password, so the other services must not reach it

volumes:
  etcd:
