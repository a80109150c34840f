# kaasd and a Prometheus that scrapes it and evaluates its rules.
#   docker compose -f deploy/compose/compose.yaml up
services:
  kaasd:
    image: kaasd:latest
    build:
      context: ../..
    stop_grace_period: 35s # longer than shutdown.timeout
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
    # The broker advertises localhost:9092, which works for clients on the host.
    # For clients in other containers, advertise the service name instead. The
    # host must then be able to resolve that name too.
    # environment: {KAASD_ADVERTISED_LISTENERS: "PLAINTEXT://kaasd:9092"}
    ports:
      - "9092:9092"
      - "9404:9404"
    volumes:
      - kaasd-data:/var/lib/kaasd
  prometheus:
    image: prom/prometheus:latest
    command: ["--config.file=/etc/prometheus/prometheus.yaml"]
    ports:
      - "9090:9090"
    volumes:
      - ../prometheus:/etc/prometheus:ro
volumes:
  kaasd-data:
