# Keeps the records of teams.yaml in a bucket, so that they outlive this machine.
# See "One broker with a bucket" in docs/cluster.md.
services:
  kaasd:
    depends_on:
      etcd: {condition: service_started}
    environment:
      KAASD_CLUSTER_ETCD_ENDPOINTS: https://etcd:2379
      KAASD_CLUSTER_ETCD_CA_FILE: /etc/kaasd/etcd/etcd.crt
      KAASD_CLUSTER_ETCD_CERT_FILE: /etc/kaasd/etcd/etcd.crt
      KAASD_CLUSTER_ETCD_KEY_FILE: /etc/kaasd/etcd/etcd.key
      KAASD_CLUSTER_S3_ENDPOINT: ${S3_ENDPOINT:?set it to the URL of the object store}
      KAASD_CLUSTER_S3_BUCKET: ${S3_BUCKET:?set it to the name of the bucket}
      KAASD_CLUSTER_S3_CREDENTIALS_FILE: /etc/kaasd/s3/credentials
      KAASD_CLUSTER_WAL_INTERVAL: 250ms # a shorter one lowers the latency and raises the bill
    networks: [default, etcd]
    volumes:
      - ./s3:/etc/kaasd/s3:ro
      - ./etcd:/etc/kaasd/etcd:ro
  # Every account of the host can reach this container, so etcd admits only the holder of its own self-signed certificate.
  etcd:
    image: ${ETCD_IMAGE:-gcr.io/etcd-development/etcd:v3.7.5}
    restart: unless-stopped
    environment:
      ETCD_DATA_DIR: /data
      ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd:2379
      ETCD_CERT_FILE: /etc/kaasd/etcd/etcd.crt
      ETCD_KEY_FILE: /etc/kaasd/etcd/etcd.key
      ETCD_TRUSTED_CA_FILE: /etc/kaasd/etcd/etcd.crt
      ETCD_CLIENT_CERT_AUTH: "true"
      ETCD_LOG_LEVEL: warn
    networks: [etcd]
    volumes:
      - etcd:/data
      - ./etcd:/etc/kaasd/etcd:ro

networks:
  etcd: {internal: true}

volumes:
  etcd:
