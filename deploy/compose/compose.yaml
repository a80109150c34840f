# kaasd with the users admin and alice, and a Prometheus that scrapes it and evaluates its rules.
# The first start generates both passwords. See the README.
#   make image && docker compose -f deploy/compose/compose.yaml up
name: kaasd

x-kaasd: &kaasd
  image: kaasd:latest
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  working_dir: /srv/kaasd
  environment:
    KAASD_LISTENERS: SASL_PLAINTEXT://:9092
    KAASD_CREDENTIALS_FILE: /srv/kaasd/credentials.json
  volumes:
    - users:/srv/kaasd
    - kaasd-data:/var/lib/kaasd

services:
  add-admin:
    <<: *kaasd
    build:
      context: ../..
    command: user add admin --generate --keep-existing --client-address SASL_PLAINTEXT://localhost:9092
    healthcheck: {disable: true}
  add-alice:
    <<: *kaasd
    command: user add alice --generate --keep-existing --client-address SASL_PLAINTEXT://localhost:9092
    healthcheck: {disable: true}
  kaasd:
    <<: *kaasd
    container_name: kaasd
    depends_on:
      add-admin: {condition: service_completed_successfully}
      add-alice: {condition: service_completed_successfully}
    restart: unless-stopped
    stop_grace_period: 35s # longer than shutdown.timeout
    # Clients connect to localhost:9092 from the host, and to kaasd:9092 from other services.
    ports:
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:9404:9404"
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
  # These two keep the names that they had up to 0.13.0. Other names would start an empty broker.
  users: # credentials.json, and a client file for each user
    name: compose_users
  kaasd-data:
    name: compose_kaasd-data
  prometheus:
