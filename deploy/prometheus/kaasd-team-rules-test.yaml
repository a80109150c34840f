rule_files: [kaasd-team-rules.yaml]
evaluation_interval: 1m
tests:
  - name: only the application that stays throttled, once for all brokers
    interval: 1m
    input_series:
      - series: kaasd_team_application_throttled_ratio{tenant="shop",user="shop",application="checkout-*",broker="1"}
        values: 1x60
      - series: kaasd_team_application_throttled_ratio{tenant="shop",user="shop",application="checkout-*",broker="2"}
        values: 0+0x60
      - series: kaasd_team_application_throttled_ratio{tenant="shop",user="shop",application="cart",broker="1"}
        values: 0.2x60
      - series: kaasd_team_application_throttled_ratio{tenant="shop",user="shop",application="kaasd-metrics",broker="1"}
        values: 1x60
    alert_rule_test:
      - eval_time: 0m
        alertname: KaasdTeamApplicationThrottled
        exp_alerts: []
      - eval_time: 30m
        alertname: KaasdTeamApplicationThrottled
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, user: shop, application: checkout-*}
            exp_annotations:
              summary: checkout-* of user shop is throttled
              description: >-
                An application waits for over half of the time. `kaasd tenant describe` names the limit, and the application that
                uses most of it.
              runbook: docs/alerts.md#alerts-for-a-team
  - name: storage adds up over brokers, but neither over exporters nor for connections
    interval: 1m
    input_series:
      - series: kaasd_team_usage{tenant="shop",resource="storage",broker="1",instance="a"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="storage",broker="1",instance="a",per_broker="false"}
        values: 100x60
      - series: kaasd_team_usage{tenant="shop",resource="storage",broker="2",instance="a"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="storage",broker="2",instance="a",per_broker="false"}
        values: 100x60
      - series: kaasd_team_usage{tenant="shop",resource="groups",broker="1",instance="a"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="groups",broker="1",instance="a",per_broker="false"}
        values: 100x60
      - series: kaasd_team_usage{tenant="shop",resource="groups",broker="1",instance="b"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="groups",broker="1",instance="b",per_broker="false"}
        values: 100x60
      - series: kaasd_team_usage{tenant="shop",resource="connections",broker="1",instance="a"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="connections",broker="1",instance="a",per_broker="true"}
        values: 100x60
      - series: kaasd_team_usage{tenant="shop",resource="connections",broker="2",instance="a"}
        values: 45x60
      - series: kaasd_team_limit{tenant="shop",resource="connections",broker="2",instance="a",per_broker="true"}
        values: 100x60
      - series: kaasd_team_usage{tenant="bank",resource="connections",broker="1"}
        values: 9x60
      - series: kaasd_team_limit{tenant="bank",resource="connections",broker="1",per_broker="true"}
        values: 10x60
    alert_rule_test:
      - eval_time: 14m
        alertname: KaasdTeamNearLimit
        exp_alerts: []
      - eval_time: 30m
        alertname: KaasdTeamNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, resource: storage}
            exp_annotations:
              summary: tenant shop holds over 80% of its limit on storage
              description: >-
                The team holds over 80% of a limit. Lower its retention, or delete unused topics and groups.
              runbook: docs/alerts.md#alerts-for-a-team
          - exp_labels: {severity: warning, tenant: bank, resource: connections}
            exp_annotations:
              summary: tenant bank holds over 80% of its limit on connections
              description: >-
                The team holds over 80% of a limit. Lower its retention, or delete unused topics and groups.
              runbook: docs/alerts.md#alerts-for-a-team
  - name: a fair limit counts for each broker, with or without a higher limit, but not for what is evicted
    interval: 1m
    input_series:
      - {series: 'kaasd_team_usage{tenant="shop",resource="storage",broker="1"}', values: '35x30'}
      - {series: 'kaasd_team_limit{tenant="shop",resource="storage",broker="1",per_broker="false"}', values: '200x30'}
      - {series: 'kaasd_team_fair_limit{tenant="shop",resource="storage",broker="1"}', values: '37x30'}
      - {series: 'kaasd_team_usage{tenant="shop",resource="offsets",broker="1"}', values: '9x30'}
      - {series: 'kaasd_team_fair_limit{tenant="shop",resource="offsets",broker="1"}', values: '10x30'}
      - {series: 'kaasd_team_usage{tenant="web",resource="offsets",broker="1"}', values: '6x30'}
      - {series: 'kaasd_team_fair_limit{tenant="web",resource="offsets",broker="1"}', values: '10x30'}
      - {series: 'kaasd_team_usage{tenant="web",resource="offsets",broker="2"}', values: '6x30'}
      - {series: 'kaasd_team_fair_limit{tenant="web",resource="offsets",broker="2"}', values: '10x30'}
      - {series: 'kaasd_team_usage{tenant="web",resource="fetch_sessions",broker="1"}', values: '10x30'}
      - {series: 'kaasd_team_fair_limit{tenant="web",resource="fetch_sessions",broker="1"}', values: '10x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdTeamNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, resource: storage}
            exp_annotations:
              summary: tenant shop holds over 80% of its limit on storage
              description: >-
                The team holds over 80% of a limit. Lower its retention, or delete unused topics and groups.
              runbook: docs/alerts.md#alerts-for-a-team
          - exp_labels: {severity: warning, tenant: shop, resource: offsets}
            exp_annotations:
              summary: tenant shop holds over 80% of its limit on offsets
              description: >-
                The team holds over 80% of a limit. Lower its retention, or delete unused topics and groups.
              runbook: docs/alerts.md#alerts-for-a-team
  - name: a group that falls behind, but not one that catches up or has little lag
    interval: 1m
    input_series:
      - series: kaasd_team_group_lag{tenant="shop",group="billing",topic="orders"}
        values: 0+500x60
      - series: kaasd_team_group_lag{tenant="shop",group="replay",topic="orders"}
        values: 90000-500x60
      - series: kaasd_team_group_lag{tenant="shop",group="small",topic="orders"}
        values: 0+1x60
    alert_rule_test:
      - eval_time: 14m
        alertname: KaasdTeamLagGrowing
        exp_alerts: []
      - eval_time: 30m
        alertname: KaasdTeamLagGrowing
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, group: billing, topic: orders}
            exp_annotations:
              summary: group billing is falling behind on orders
              description: >-
                A lag above 1,000 records has grown for 15 minutes. Run `kaasd group describe`.
              runbook: docs/alerts.md#alerts-for-a-team
  - name: KaasdTeamLosingRecords for a stopped and a slow group, but not for an old trim
    interval: 1m
    input_series:
      - {series: 'kaasd_team_group_deleted_unread_records{tenant="shop",group="stopped",topic="orders"}', values: '0x20 4900x30'}
      - {series: 'kaasd_team_group_deleted_unread_records{tenant="shop",group="slow",topic="orders"}', values: '0x20 700 0x29'}
      - {series: 'kaasd_team_group_deleted_unread_records{tenant="shop",group="trimmed",topic="orders"}', values: '_x15 90x3 stale _ 90x30'}
      - {series: 'kaasd_team_group_deleted_unread_records{tenant="shop",group="resumed",topic="orders"}', values: '90x20 0x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdTeamLosingRecords
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, group: stopped, topic: orders}
            exp_annotations:
              summary: group stopped is losing records of orders
              description: >-
                Retention or a trim has deleted records that a group had not read. Raise the retention.
              runbook: docs/alerts.md#alerts-for-a-team
          - exp_labels: {severity: warning, tenant: shop, group: slow, topic: orders}
            exp_annotations:
              summary: group slow is losing records of orders
              description: >-
                Retention or a trim has deleted records that a group had not read. Raise the retention.
              runbook: docs/alerts.md#alerts-for-a-team
      - eval_time: 40m
        alertname: KaasdTeamLosingRecords
        exp_alerts: []
  - name: a stopped exporter, a missing status and missing lag
    interval: 1m
    input_series:
      - series: up{job="kaasd-team",instance="a"}
        values: 0+0x60
      - series: kaasd_team_up{tenant="shop",instance="b"}
        values: 0+0x60
      - series: kaasd_team_lag_up{tenant="shop",instance="c"}
        values: 0+0x60
      - series: kaasd_team_up{tenant="shop",instance="d"}
        values: 1x60
    alert_rule_test:
      - eval_time: 4m
        alertname: KaasdTeamMetricsMissing
        exp_alerts: []
      - eval_time: 30m
        alertname: KaasdTeamMetricsMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd-team, instance: a}
            exp_annotations:
              summary: metrics from a are missing
              description: >-
                The team's metrics are missing, so its other alerts cannot fire. Read the output of `kaasd tenant metrics`.
              runbook: docs/alerts.md#alerts-for-a-team
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: metrics from b are missing
              description: >-
                The team's metrics are missing, so its other alerts cannot fire. Read the output of `kaasd tenant metrics`.
              runbook: docs/alerts.md#alerts-for-a-team
          - exp_labels: {severity: warning, instance: c}
            exp_annotations:
              summary: metrics from c are missing
              description: >-
                The team's metrics are missing, so its other alerts cannot fire. Read the output of `kaasd tenant metrics`.
              runbook: docs/alerts.md#alerts-for-a-team
  - name: a job that is throttled for 20 seconds, and ends
    interval: 10s
    input_series:
      - {series: 'kaasd_team_application_throttled_ratio{tenant="shop",user="shop",application="job"}', values: '1 1 1 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: KaasdTeamApplicationThrottled, exp_alerts: []}
