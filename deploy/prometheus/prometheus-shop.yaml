# One team's Prometheus in deploy/compose/teams.yaml. It scrapes "kaasd tenant metrics".
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files:
  - kaasd-team-rules.yaml
scrape_configs:
  - job_name: kaasd-team
    static_configs:
      - targets: ["shop-metrics:9405"]
