# A shared broker with the tenants of teams/tenants.yaml, a Prometheus for the operator, and
# one for the team shop. The first start generates all passwords. See docs/install.md.
#   make image && docker compose -f deploy/compose/teams.yaml up
# The broker is on localhost:9092, without TLS. The operator's Prometheus is on port 9090, and the shop's on 9091.
# Docker from Ubuntu's snap rejects the line security_opt with "operation not permitted". Remove it there.
name: kaasd-teams

x-kaasd: &kaasd
  image: kaasd:latest
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  volumes:
    - config:/srv/kaasd
    - data:/var/lib/kaasd
    # A directory, because a mounted file would miss an editor's or Git's new copy.
    - ./teams:/etc/kaasd/teams:ro

services:
  # Writes the configuration once, and a login for each new tenant. Keep its flags after the first start:
  # other settings go into the environment of kaasd, as in teams-tls.yaml.
  init:
    <<: *kaasd
    build:
      context: ../..
    command:
      - init
      - /srv/kaasd
      - --data-dir=/var/lib/kaasd
      - --tenants-file=/etc/kaasd/teams/tenants.yaml
      - --keep-existing
    environment:
      KAASD_HTTP_LISTEN: kaasd:9404 # where it asks which admins have a password already
    healthcheck: {disable: true}
  kaasd:
    <<: *kaasd
    depends_on:
      init: {condition: service_completed_successfully}
    environment:
      KAASD_CONFIG: /srv/kaasd/kaasd.yaml
    working_dir: /srv/kaasd
    restart: unless-stopped
    stop_grace_period: 35s # longer than shutdown.timeout
    # Clients connect to localhost:9092 from the host, and to kaasd:9092 from other services.
    ports:
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:9404:9404" # the user kaasd, with the password in /srv/kaasd/http-password
  prometheus:
    image: prom/prometheus:latest
    depends_on:
      init: {condition: service_completed_successfully}
    group_add: ["65532"] # of the files in config, this group can read only http-password
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus-teams.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=62d # this month and the last
    ports:
      - "127.0.0.1:9090:9090"
    volumes:
      - prometheus:/prometheus
      - config:/srv/kaasd:ro
      - ../prometheus:/etc/prometheus:ro

  # A team can run these two anywhere, with only its own client file in place of the volume.
  shop-metrics:
    <<: *kaasd
    depends_on:
      kaasd: {condition: service_started}
    command:
      - tenant
      - metrics
      - --command-config=/srv/kaasd/shop.properties
      - --bootstrap-server=kaasd:9092
      - --listen=:9405
    restart: unless-stopped
    healthcheck: {disable: true}
    volumes:
      - config:/srv/kaasd:ro
  shop-prometheus:
    image: prom/prometheus:latest
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus-shop.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=62d # this month and the last
    ports:
      - "127.0.0.1:9091:9090"
    volumes:
      - shop-prometheus:/prometheus
      - ../prometheus:/etc/prometheus:ro

volumes:
  config: # kaasd.yaml, credentials.json, all client files and the HTTP password
  data:
  prometheus:
  shop-prometheus:
