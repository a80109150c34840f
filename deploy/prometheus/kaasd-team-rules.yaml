# Alerts for a team that scrapes "kaasd tenant metrics" as the job kaasd-team.
# The labels namespace, service and job keep two tenants of the same name apart.
groups:
  - name: kaasd-team
    rules:
      - alert: KaasdTeamApplicationThrottled
        # The average of a short job would stay high for a minute after its series has ended.
        # With scrapes over a minute apart, the range is often empty.
        expr: |-
          max by (namespace, service, job, tenant, user, application) (
            (avg_over_time(kaasd_team_application_throttled_ratio[1m]) or kaasd_team_application_throttled_ratio)
            and kaasd_team_application_throttled_ratio{application!="kaasd-metrics"}) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.application }} of user {{ $labels.user }} is throttled"
          description: >-
            An application waits for over half of the time. `kaasd tenant describe` names the limit, and the application that uses
            most of it.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamApplicationRejected
        expr: max by (namespace, service, job, tenant, user, application, reason) (kaasd_team_application_rejected{application!="kaasd-metrics"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.application }} of user {{ $labels.user }} is rejected for {{ $labels.reason }}"
          description: >-
            An application's requests fail, so it may be losing records. `kaasd tenant describe` gives the reason.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamNearLimit
        expr: |-
          sum by (namespace, service, job, tenant, resource) (max by (namespace, service, job, tenant, resource, broker) (kaasd_team_usage{resource=~"storage|partitions|groups"}))
            / max by (namespace, service, job, tenant, resource) (kaasd_team_limit) > 0.8
          or max by (namespace, service, job, tenant, resource) (kaasd_team_usage{resource="connections"} / ignoring (per_broker) kaasd_team_limit) > 0.8
          or max by (namespace, service, job, tenant, resource) (
            kaasd_team_usage{resource!~"transactional_id_bytes|fetch_sessions|fetch_session_bytes|producers"} / kaasd_team_fair_limit) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: tenant {{ $labels.tenant }} holds over 80% of its limit on {{ $labels.resource }}
          description: >-
            The team holds over 80% of a limit. Lower its retention, or delete unused topics and groups.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamLagGrowing
        expr: max by (namespace, service, job, tenant, group, topic) (kaasd_team_group_lag > 1000 and deriv(kaasd_team_group_lag[10m]) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: group {{ $labels.group }} is falling behind on {{ $labels.topic }}
          description: >-
            A lag above 1,000 records has grown for 15 minutes. Run `kaasd group describe`.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamLosingRecords
        # Any rise counts, because a slow consumer skips ahead after each loss and the gauge returns to 0.
        # VictoriaMetrics counts a new series as a change, so that must not count here.
        expr: |-
          max by (namespace, service, job, tenant, group, topic) (
            changes(kaasd_team_group_deleted_unread_records[15m]) > resets(kaasd_team_group_deleted_unread_records[15m])
            and max_over_time(kaasd_team_group_deleted_unread_records[15m]) > min_over_time(kaasd_team_group_deleted_unread_records[15m]))
        labels: {severity: warning}
        annotations:
          summary: group {{ $labels.group }} is losing records of {{ $labels.topic }}
          description: >-
            Retention or a trim has deleted records that a group had not read. Raise the retention.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamFailedRecordsDropped
        # rate() does not count the first value of a series. That is new if its broker reported without it.
        expr: |-
          max by (namespace, service, job, tenant, group) (rate(kaasd_team_group_failed_records_total{outcome="dropped"}[15m]) > 0
            or (kaasd_team_group_failed_records_total{outcome="dropped"} > 0 unless kaasd_team_group_failed_records_total offset 15m)
              and on (namespace, service, job, instance, broker) kaasd_team_broker_up offset 15m == 1)
        labels: {severity: warning}
        annotations:
          summary: failed records of share group {{ $labels.group }} get no dead letter
          description: >-
            Failed records got no dead letter. Usually the dead-letter topic is missing, or lacks
            `errors.deadletterqueue.group.enable=true`.
          runbook: docs/alerts.md#alerts-for-a-team
      - alert: KaasdTeamMetricsMissing
        expr: |-
          max by (namespace, service, job, instance) (up{job="kaasd-team"} == 0 or kaasd_team_up == 0 or kaasd_team_lag_up == 0)
          or absent(up{job="kaasd-team"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: metrics{{ with $labels.instance }} from {{ . }}{{ end }} are missing
          description: >-
            The team's metrics are missing, so its other alerts cannot fire. Read the output of `kaasd tenant metrics`.
          runbook: docs/alerts.md#alerts-for-a-team
