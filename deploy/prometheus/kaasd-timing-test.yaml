# Which bursts stay quiet, and which lasting faults fire, at several scrape intervals. The evaluations drift against
# the scrapes, as they do in a server.
rule_files: [kaasd-rules.yaml, kaasd-team-rules.yaml]
evaluation_interval: 13s
tests:
  - name: two events 30 s apart, and a burst of 45 s
    interval: 15s
    input_series:
      - {series: 'kaasd_request_errors_total{api="Produce",error="MESSAGE_TOO_LARGE"}', values: '0x20 1 1 2x40'}
      - {series: 'kaasd_request_errors_total{api="Produce",error="INVALID_RECORD"}', values: '0x20 3+3x3 12x40'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="two"}', values: '1x20 2 2 3x40'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="burst"}', values: '1x20 3+3x3 12x40'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="first burst"}', values: '_x20 3+3x3 12x40'}
      - {series: 'kaasd_team_application_throttled_ratio{application="a"}', values: '0x20 1 1 1 0x40'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{user="burst"}', values: '_x20 300+15x3 345x40'}
    promql_expr_test: &quiet
      - {expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing",alertname!~"KaasdDown|KaasdTeamMetricsMissing"}[15m]))', eval_time: 15m}
  - name: one internal error, and 2 minutes without etcd
    interval: 15s
    input_series:
      - {series: 'kaasd_request_errors_total{api="Fetch",error="UNKNOWN_SERVER_ERROR"}', values: '0x20 1x40'}
      - {series: 'kaasd_cluster_etcd_requests_total{operation="write",result="error"}', values: '0x20 10+10x7 80x40'}
      - {series: 'kaasd_cluster_etcd_requests_total{operation="write",result="ok"}', values: '0+10x20 200x7 210+10x40'}
    promql_expr_test: *quiet
  - name: a job that is throttled for 4 minutes
    interval: 15s
    input_series:
      - {series: 'kaasd_quota_entity_throttle_seconds_total{quota="produce",user="job"}', values: '0x8 15+15x15 240x40'}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{quota="produce",user="job"}', values: '1000x70'}
    promql_expr_test: *quiet
  - name: one event with a scrape every 2 minutes
    interval: 2m
    input_series:
      - {series: 'kaasd_request_errors_total{api="Fetch",error="UNKNOWN_SERVER_ERROR"}', values: '0 0 0 1x5'}
      - {series: 'kaasd_request_errors_total{api="Produce",error="MESSAGE_TOO_LARGE"}', values: '0 0 0 1x5'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="p"}', values: '_ _ _ 1x5'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{user="u"}', values: '_ _ _ 359x5'}
    promql_expr_test: *quiet
  - name: an error every 5 s with a scrape every 2 minutes
    interval: 2m
    input_series:
      - {series: 'kaasd_request_errors_total{api="Fetch",error="UNKNOWN_SERVER_ERROR"}', values: '0+24x10'}
      - {series: 'kaasd_request_errors_total{api="Produce",error="MESSAGE_TOO_LARGE"}', values: '0+24x10'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="p"}', values: '0+24x10'}
      - {series: 'kaasd_cluster_etcd_requests_total{operation="write",result="error"}', values: '0+24x10'}
      - {series: 'kaasd_team_application_throttled_ratio{application="a"}', values: '1x10'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{user="u"}', values: '0+120x10'}
      - {series: 'kaasd_quota_entity_throttle_seconds_total{quota="produce",user="u"}', values: '0+120x10'}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{quota="produce",user="u"}', values: '1000x10'}
    promql_expr_test:
      - expr: |- # Of the 32 evaluations in 7 minutes, none may miss.
          count by (alertname) (count_over_time(ALERTS{alertstate="firing",alertname!~"KaasdDown|KaasdTeamMetricsMissing"}[7m]) >= 32)
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="KaasdHandlerErrors"}', value: 1}
          - {labels: '{alertname="KaasdWritesRejected"}', value: 1}
          - {labels: '{alertname="KaasdProducersTimingOut"}', value: 1}
          - {labels: '{alertname="KaasdClusterEtcdWritesFailing"}', value: 1}
          - {labels: '{alertname="KaasdTeamApplicationThrottled"}', value: 1}
          - {labels: '{alertname="KaasdClientDenied"}', value: 1}
          - {labels: '{alertname="KaasdClientThrottled"}', value: 1}
  - name: five minutes with one scrape a minute
    interval: 1m
    input_series: # The fault begins just after the scrape at 5m.
      - {series: 'kaasd_request_errors_total{api="Fetch",error="UNKNOWN_SERVER_ERROR"}', values: '0x5 12+12x9'}
      - {series: 'kaasd_request_errors_total{api="Produce",error="MESSAGE_TOO_LARGE"}', values: '0x5 12+12x9'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="p"}', values: '_x6 12+12x9'}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing",alertname!~"KaasdDown|KaasdTeamMetricsMissing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KaasdHandlerErrors"}', value: 1}
          - {labels: '{alertname="KaasdWritesRejected"}', value: 1}
          - {labels: '{alertname="KaasdProducersTimingOut"}', value: 1}
  - name: one event every 65 s, as from librdkafka, which times out after 60 s
    interval: 15s
    input_series:
      - {series: 'kaasd_request_errors_total{api="Produce",error="MESSAGE_TOO_LARGE"}', values: &every65s '0x4 1x3 2x3 3x4 4x3 5x3 6x4 7x3 8x3 9x4'}
      - {series: 'kaasd_tenant_abandoned_requests_total{pool="p"}', values: *every65s}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: &both
          - {labels: '{alertname="KaasdWritesRejected"}', value: 1}
          - {labels: '{alertname="KaasdProducersTimingOut"}', value: 1}
      - {expr: *firing, eval_time: 10m, exp_samples: *both}
