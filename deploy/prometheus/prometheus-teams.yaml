# The operator's Prometheus in deploy/compose/teams.yaml. It logs in with the password from "kaasd init".
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files:
  - kaasd-rules.yaml
scrape_configs:
  - job_name: kaasd
    basic_auth: {username: kaasd, password_file: /srv/kaasd/http-password}
    static_configs:
      - targets: ["kaasd:9404"]
