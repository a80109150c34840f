# kaasd and a Prometheus that scrapes it and evaluates its rules.
#   make image && docker compose -f deploy/compose/compose.yaml up
services:
  kaasd:
    image: kaasd:latest
    build:
      context: ../..
    restart: unless-stopped
    stop_grace_period: 35s # longer than shutdown.timeout
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
    # Clients connect to localhost:9092 from the host, and to kaasd:9092 from other services.
    ports:
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:9404:9404"
    volumes:
      - kaasd-data:/var/lib/kaasd
  prometheus:
    image: prom/prometheus:latest
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=62d # this month and the last
    ports:
      - "127.0.0.1:9090:9090"
    volumes:
      - prometheus:/prometheus
      - ../prometheus:/etc/prometheus:ro
volumes:
  kaasd-data:
  prometheus:
