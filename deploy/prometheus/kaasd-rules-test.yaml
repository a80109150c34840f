rule_files: [kaasd-rules.yaml]
evaluation_interval: 1m
tests:
  - name: a throttled client near its limit
    interval: 1m
    input_series:
      - series: kaasd_quota_entity_throttle_seconds_total{job="kaasd",instance="a",quota="produce",user="alice",client_id=""}
        values: 0+48x60
      - series: kaasd_quota_entity_bytes_total{job="kaasd",instance="a",quota="produce",user="alice",client_id=""}
        values: 0+6144000x60
      - series: kaasd_quota_entity_limit_bytes_per_second{job="kaasd",instance="a",quota="produce",user="alice",client_id=""}
        values: 102400x60
      - {series: 'kaasd_quota_entity_throttle_seconds_total{job="kaasd",instance="b",quota="produce",user="alice"}', values: 0+60x60}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{job="kaasd",instance="b",quota="produce",user="alice"}', values: 102400x60}
    promql_expr_test:
      - expr: round(kaasd:quota_entity_utilisation:ratio_rate5m, 0.001)
        eval_time: 30m
        exp_samples:
          - labels: '{job="kaasd",instance="a",quota="produce",user="alice"}'
            value: 1
    alert_rule_test:
      - {eval_time: 5m, alertname: KaasdClientThrottled, exp_alerts: []}
      - eval_time: 6m
        alertname: KaasdClientThrottled
        exp_alerts: &aliceIsThrottled
          - exp_labels: {severity: warning, job: kaasd, quota: produce, user: alice}
            exp_annotations:
              summary: user alice is throttled by its produce quota of 100kiB/s
              description: >-
                A quota has throttled a producer for 5 minutes without a pause. It fails records once its buffer is full or they
                time out. Tell its owner, or raise the quota.
              runbook: docs/alerts.md#kaasdclientthrottled
      - {eval_time: 30m, alertname: KaasdClientThrottled, exp_alerts: *aliceIsThrottled}
      - {eval_time: 30m, alertname: KaasdQuotaNearLimit, exp_alerts: []}
  - name: a producer with pauses, a consumer without a name, and a client that is not throttled yet
    interval: 1m
    input_series:
      - series: kaasd_quota_entity_throttle_seconds_total{instance="a",quota="produce",user="crm",client_id="sync"}
        values: 0+60x3 180+60x3 360+60x3 540+60x3 720+60x3 900+60x3 1080+60x3 1260+60x3
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{instance="a",quota="produce",user="crm",client_id="sync"}', values: '1000x60'}
      - {series: 'kaasd_quota_entity_throttle_seconds_total{instance="a",quota="fetch"}', values: '0+48x60'}
      - {series: 'kaasd_quota_entity_throttle_seconds_total{instance="a",quota="produce",user="crm",client_id="web"}', values: '0x60'}
      - {series: 'kaasd_quota_entity_bytes_total{instance="a",quota="produce",user="crm",client_id="web"}', values: '0+57000x60'}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{instance="a",quota="produce",user="crm",client_id="web"}', values: '1000x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: KaasdClientThrottled, exp_alerts: []}
      - eval_time: 30m
        alertname: KaasdClientThrottled
        exp_alerts:
          - exp_labels: {severity: info, instance: a, quota: produce, user: crm, client_id: sync}
            exp_annotations:
              summary: client sync of user crm is throttled by its produce quota
              description: >-
                A quota has throttled a client for over half of the last 15 minutes.
              runbook: docs/alerts.md#kaasdclientthrottled
          - exp_labels: {severity: info, instance: a, quota: fetch}
            exp_annotations:
              summary: a client without an ID is throttled by its fetch quota
              description: >-
                A quota has throttled a client for over half of the last 15 minutes.
              runbook: docs/alerts.md#kaasdclientthrottled
      - eval_time: 30m
        alertname: KaasdQuotaNearLimit
        exp_alerts:
          - exp_labels: {severity: info, instance: a, quota: produce, user: crm, client_id: web}
            exp_annotations:
              summary: client web of user crm uses 95% of its produce quota
              description: >-
                Over 90% of a limit has been in use for 15 minutes. Before the load grows, raise a quota with `kaasd quota set`, a
                tenant's limit with `kaasd tenant set`, and any other in the policy file.
              runbook: docs/alerts.md#kaasdquotanearlimit
  - name: KaasdClientDenied
    interval: 1m
    input_series:
      - {series: 'kaasd_user_last_denied_timestamp_seconds{instance="a",user="billing",reason="acl"}', values: '_ 55+60x9 595x10'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{instance="b",user="billing",reason="acl"}', values: '_ 55x19'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{instance="a",user="_unknown",reason="login"}', values: '_ 55+60x9 595x10'}
      - {series: 'kaasd_user_last_denied_timestamp_seconds{instance="a",user="typo",reason="login"}', values: '_ 55x19'}
    alert_rule_test:
      - eval_time: 4m
        alertname: KaasdClientDenied
        exp_alerts:
          - exp_labels: {severity: warning, user: billing, reason: acl}
            exp_annotations:
              summary: a client of user billing lacks an ACL
              description: &denied >-
                A client lacks an ACL or cannot log in, and may be losing records. The web UI and `kaasd quota top` name it,
                and show the command that adds a missing ACL.
              runbook: docs/alerts.md#kaasdclientdenied
          - exp_labels: {severity: warning, user: _unknown, reason: login}
            exp_annotations:
              summary: a client without a known user cannot log in
              description: *denied
              runbook: docs/alerts.md#kaasdclientdenied
      - {eval_time: 12m, alertname: KaasdClientDenied, exp_alerts: []}
  - name: request time and partition changes near their limits
    interval: 1m
    input_series:
      - series: kaasd_quota_entity_request_seconds_total{job="kaasd",instance="a",user="",client_id="loadgen"}
        values: 0+14.4x60
      - series: kaasd_quota_entity_request_limit_ratio{job="kaasd",instance="a",user="",client_id="loadgen"}
        values: 0.25x60
      - series: kaasd_quota_entity_mutations_total{job="kaasd",instance="a",user="alice",client_id=""}
        values: 0+300x60
      - series: kaasd_quota_entity_mutation_limit_per_second{job="kaasd",instance="a",user="alice",client_id=""}
        values: 10x60
    promql_expr_test:
      - expr: round(kaasd:quota_entity_utilisation:ratio_rate5m, 0.001)
        eval_time: 30m
        exp_samples:
          - labels: '{job="kaasd",instance="a",quota="request",client_id="loadgen"}'
            value: 0.96
          - labels: '{job="kaasd",instance="a",quota="mutation",user="alice"}'
            value: 0.5
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdQuotaNearLimit
        exp_alerts:
          - exp_labels: {severity: info, job: kaasd, instance: a, quota: request, client_id: loadgen}
            exp_annotations:
              summary: client loadgen uses 96% of its request quota
              description: >-
                Over 90% of a limit has been in use for 15 minutes. Before the load grows, raise a quota with `kaasd quota set`, a
                tenant's limit with `kaasd tenant set`, and any other in the policy file.
              runbook: docs/alerts.md#kaasdquotanearlimit
  - name: each kind of shared limit near its end, but not one that is observed or throttles
    interval: 1m
    input_series:
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="pool",name="etl",direction="produce"}', values: 0+56400x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="pool",name="etl",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="pool",name="etl",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="topic",name="logs.*",direction="produce"}', values: 0+56400x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="topic",name="logs.*",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="topic",name="logs.*",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="broker",direction="produce"}', values: 0+56400x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="broker",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="broker",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="pool",name="trial",direction="produce"}', values: 0+56400x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="pool",name="trial",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="pool",name="trial",direction="produce"}', values: 0x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="pool",name="full",direction="produce"}', values: 0+60000x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="pool",name="full",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="pool",name="full",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_throttled_seconds_total{instance="a",scope="pool",name="full",direction="produce"}', values: 0+60x40}
      - {series: 'kaasd_quota_pool_request_seconds_total{instance="a",name="etl"}', values: 0+28.2x40}
      - {series: 'kaasd_quota_pool_request_limit_ratio{instance="a",name="etl"}', values: 0.5x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="pool",name="etl",direction="request"}', values: 1x40}
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdQuotaNearLimit
        exp_alerts:
          - exp_labels: {severity: info, instance: a, scope: pool, name: etl, direction: produce}
            exp_annotations:
              summary: tenant etl uses 94% of its produce limit
              description: &nearLimit Over 90% of a limit has been in use for 15 minutes. Before the load grows, raise a quota with `kaasd quota set`, a tenant's limit with `kaasd tenant set`, and any other in the policy file.
              runbook: docs/alerts.md#kaasdquotanearlimit
          - exp_labels: {severity: info, instance: a, scope: pool, name: etl, direction: request}
            exp_annotations:
              summary: tenant etl uses 94% of its request limit
              description: *nearLimit
              runbook: docs/alerts.md#kaasdquotanearlimit
          - exp_labels: {severity: info, instance: a, scope: topic, name: 'logs.*', direction: produce}
            exp_annotations:
              summary: the topic rule logs.* uses 94% of its produce limit
              description: *nearLimit
              runbook: docs/alerts.md#kaasdquotanearlimit
          - exp_labels: {severity: info, instance: a, scope: broker, direction: produce}
            exp_annotations:
              summary: the broker uses 94% of its produce limit
              description: *nearLimit
              runbook: docs/alerts.md#kaasdquotanearlimit
  - name: brokers a and b share their limits, but not their totals, and c and d share nothing
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_quota_active_buckets{instance="a"}', values: 2x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="pool",name="etl",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="pool",name="etl",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="pool",name="etl",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="a",scope="broker",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="broker",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="a",scope="broker",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_entity_bytes_total{instance="a",quota="produce",user="alice"}', values: 0+28200x40}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{instance="a",quota="produce",user="alice"}', values: 1000x40}
      - {series: 'kaasd_cluster_quota_active_buckets{instance="b"}', values: 2x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="b",scope="pool",name="etl",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="b",scope="pool",name="etl",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="b",scope="pool",name="etl",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="b",scope="broker",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="b",scope="broker",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="b",scope="broker",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_entity_bytes_total{instance="b",quota="produce",user="alice"}', values: 0+28200x40}
      - {series: 'kaasd_quota_entity_limit_bytes_per_second{instance="b",quota="produce",user="alice"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="c",scope="pool",name="ads",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="c",scope="pool",name="ads",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="c",scope="pool",name="ads",direction="produce"}', values: 1x40}
      - {series: 'kaasd_quota_shared_bytes_total{instance="d",scope="pool",name="ads",direction="produce"}', values: 0+28200x40}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="d",scope="pool",name="ads",direction="produce"}', values: 1000x40}
      - {series: 'kaasd_quota_shared_enforced{instance="d",scope="pool",name="ads",direction="produce"}', values: 1x40}
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdQuotaNearLimit
        exp_alerts:
          - exp_labels: {severity: info, scope: pool, name: etl, direction: produce}
            exp_annotations:
              summary: tenant etl uses 94% of its produce limit
              description: *nearLimit
              runbook: docs/alerts.md#kaasdquotanearlimit
          - exp_labels: {severity: info, quota: produce, user: alice}
            exp_annotations:
              summary: user alice uses 94% of its produce quota
              description: >-
                Over 90% of a limit has been in use for 15 minutes. Before the load grows, raise a quota with `kaasd quota set`, a
                tenant's limit with `kaasd tenant set`, and any other in the policy file.
              runbook: docs/alerts.md#kaasdquotanearlimit
  - name: credentials that do not apply
    interval: 1m
    input_series:
      - {series: 'kaasd_credentials_unapplied_users{instance="a",reason="override",user="alice"}', values: '1x300'}
      - {series: 'kaasd_credentials_unapplied_users{instance="b",reason="override",user="alice"}', values: '1x300'}
      - {series: 'kaasd_credentials_unapplied_users{instance="a",reason="override",user="bob"}', values: '_x120 1x180'}
      - {series: 'kaasd_credentials_unapplied_users{instance="a",reason="cannot_log_in",user="carol"}', values: '1x300'}
    alert_rule_test:
      - eval_time: 3h50m
        alertname: KaasdCredentialsOverridden
      - eval_time: 4h10m
        alertname: KaasdCredentialsOverridden
        exp_alerts:
          - exp_labels: {severity: warning, reason: override, user: alice}
            exp_annotations:
              summary: An override hides the quota of alice in the credentials file
              description: >-
                An override has hidden a quota of the credentials file for 4 hours. Put the right value into the file. Then run
                `kaasd quota unset --user alice --all`.
              runbook: docs/alerts.md#kaasdcredentialsoverridden
      - eval_time: 5m
        alertname: KaasdCredentialsNotApplied
        exp_alerts:
          - exp_labels: {severity: warning, reason: cannot_log_in, user: carol}
            exp_annotations:
              summary: The entry of carol in the credentials file does not apply (cannot_log_in)
              description: >-
                An entry of the credentials file has no effect. For `cannot_log_in`, run `kaasd config validate`. For
                `other_password`, remove the user's password from the broker's settings, or set it again in the file. For
                `ignored_denial`, a DENY rule names a super user, or the broker has no logins.
              runbook: docs/alerts.md#kaasdcredentialsnotapplied
  - name: tenant file
    interval: 1m
    input_series:
      - {series: 'kaasd_tenants_file_last_reload_successful{instance="a"}', values: '1x5 0x30'}
      - {series: 'kaasd_tenants_file_last_reload_successful{instance="b"}', values: '1x30'}
      - {series: 'kaasd_tenants_file_pending{instance="a",tenant="shop",cause="takeover"}', values: '1x30'}
      - {series: 'kaasd_tenants_file_pending{instance="b",tenant="shop",cause="takeover"}', values: '1x30'}
      - {series: 'kaasd_tenants_file_pending{instance="a",tenant="ads",cause="removed"}', values: '1x30'}
      - {series: 'kaasd_tenants_file_pending{instance="a",tenant="web",cause="waiting"}', values: '1x30'}
      - {series: 'kaasd_tenants_file_pending{instance="a",tenant="crm",cause="waiting"}', values: '_x12 1x5'}
    alert_rule_test:
      - eval_time: 15m
        alertname: KaasdTenantFileReloadFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a cannot reload its tenant file
              description: >-
                The tenant file is invalid. The tenants stay as they are, but a restart would fail. `kaasd tenant list` names the
                mistake.
              runbook: docs/alerts.md#kaasdtenantfilereloadfailing
      - eval_time: 15m
        alertname: KaasdTenantFilePending
        exp_alerts:
          - exp_labels: {severity: warning, tenant: shop, cause: takeover}
            exp_annotations:
              summary: The tenant file's change of shop is pending (takeover)
              description: >-
                The broker has not applied an edit of the tenant file. A removed member can still have access, and a new member is
                still outside its namespace. `kaasd tenant list` gives the details. To finish, run kaasd tenant apply FILE --only
                shop with the flags that it names.
              runbook: docs/alerts.md#kaasdtenantfilepending
          - exp_labels: {severity: warning, tenant: ads, cause: removed}
            exp_annotations:
              summary: The tenant file's change of ads is pending (removed)
              description: >-
                The broker has not applied an edit of the tenant file. A removed member can still have access, and a new member is
                still outside its namespace. `kaasd tenant list` gives the details. To finish, run kaasd tenant delete ads.
              runbook: docs/alerts.md#kaasdtenantfilepending
          - exp_labels: {severity: warning, tenant: web, cause: waiting}
            exp_annotations:
              summary: The tenant file's change of web is pending (waiting)
              description: >-
                The broker has not applied an edit of the tenant file. A removed member can still have access, and a new member is
                still outside its namespace. `kaasd tenant list` gives the details. The broker applies the change once the cause is
                gone.
              runbook: docs/alerts.md#kaasdtenantfilepending
  - name: expiring certificates and failed reloads
    interval: 1m
    input_series:
      - series: kaasd_tls_certificate_not_after_timestamp_seconds{job="kaasd",instance="a",file="/tls/soon.crt"}
        values: 1216800x300
      - series: kaasd_tls_certificate_not_after_timestamp_seconds{job="kaasd",instance="a",file="/tls/late.crt"}
        values: 7200x300
      - series: kaasd_tls_certificate_not_after_timestamp_seconds{job="kaasd",instance="a",file="/tls/long.crt"}
        values: 17280000x300
      - series: kaasd_tls_last_reload_successful{job="kaasd",instance="a"}
        values: 1x99 0x200
      - series: kaasd_http_config_last_reload_successful{job="kaasd",instance="a"}
        values: 1x99 0x200
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdCertificateExpiring
        exp_alerts: []
      - eval_time: 190m
        alertname: KaasdCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: a, file: /tls/soon.crt}
            exp_annotations:
              summary: a certificate of kaasd on a expires in 13d 22h 50m 0s
              description: >-
                A certificate in /tls/soon.crt expires within 14 days. Replace the file. Only the CAs of etcd and the bucket need a
                restart.
              runbook: docs/alerts.md#kaasdcertificateexpiring
          - exp_labels: {severity: warning, job: kaasd, instance: a, file: /tls/late.crt}
            exp_annotations:
              summary: a certificate of kaasd on a expires in -1h 10m 0s
              description: >-
                A certificate in /tls/late.crt expires within 14 days. Replace the file. Only the CAs of etcd and the bucket need a
                restart.
              runbook: docs/alerts.md#kaasdcertificateexpiring
      - eval_time: 119m
        alertname: KaasdCertificateExpired
        exp_alerts: []
      - eval_time: 121m
        alertname: KaasdCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: kaasd, instance: a, file: /tls/late.crt}
            exp_annotations:
              summary: a certificate of kaasd on a has expired
              description: >-
                A certificate in /tls/late.crt has expired, so new TLS connections that depend on it fail. Replace the file.
              runbook: docs/alerts.md#kaasdcertificateexpired
      - eval_time: 101m
        alertname: KaasdHTTPConfigReloadFailing
        exp_alerts: []
      - eval_time: 103m
        alertname: KaasdHTTPConfigReloadFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: a}
            exp_annotations:
              summary: kaasd on a cannot reload its http.config.file
              description: >-
                `http.config.file` is invalid, or its change needs a restart. The previous version stays active, including passwords
                that you removed. The log has the cause.
              runbook: docs/alerts.md#kaasdhttpconfigreloadfailing
      - eval_time: 101m
        alertname: KaasdCertificatesReloadFailing
        exp_alerts: []
      - eval_time: 103m
        alertname: KaasdCertificatesReloadFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: a}
            exp_annotations:
              summary: kaasd on a cannot reload its certificates
              description: >-
                The new TLS files cannot be loaded. The previous ones stay active, including CAs that you removed. The log names the
                file and the cause.
              runbook: docs/alerts.md#kaasdcertificatesreloadfailing
  - name: disk space, inactive quotas and unsupported requests
    interval: 1m
    input_series:
      - series: kaasd_disk_free_bytes{instance="steady"}
        values: 100000x60
      - series: kaasd_disk_reserve_bytes{instance="steady"}
        values: 100x60
      - series: kaasd_disk_free_bytes{instance="falling"}
        values: 100000-1000x60
      - series: kaasd_disk_reserve_bytes{instance="falling"}
        values: 100x60
      - series: kaasd_disk_free_bytes{instance="cache"}
        values: 10000-100x60
      - series: kaasd_disk_reserve_bytes{instance="cache"}
        values: 0x60
      - series: kaasd_cluster_serving{instance="cache"}
        values: 1x60
      - series: kaasd_disk_free_bytes{instance="full"}
        values: 50x60
      - series: kaasd_disk_reserve_bytes{instance="full"}
        values: 100x60
      - series: kaasd_quota_inactive_entities{instance="a"}
        values: 3x60
      - series: kaasd_quota_inactive_entities{instance="b"}
        values: 0x60
      - series: kaasd_unsupported_requests_total{instance="a",api="ListOffsets"}
        values: 0+5x60
      - series: kaasd_unsupported_requests_total{instance="a",api="ApiVersions"}
        values: 0+5x60
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: falling}
            exp_annotations:
              summary: the disk of kaasd on falling is filling up
              description: >-
                The disk is nearly full, or will be within four hours. Find the largest topics with `kaasd topic list`. Lower their
                retention, or enlarge the volume. Free space before you set a total retention, which can need more disk at first.
              runbook: docs/alerts.md#kaasddiskfilling
          - exp_labels: {severity: warning, instance: full}
            exp_annotations:
              summary: the disk of kaasd on full is filling up
              description: >-
                The disk is nearly full, or will be within four hours. Find the largest topics with `kaasd topic list`. Lower their
                retention, or enlarge the volume. Free space before you set a total retention, which can need more disk at first.
              runbook: docs/alerts.md#kaasddiskfilling
      - eval_time: 30m
        alertname: KaasdDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: full}
            exp_annotations:
              summary: kaasd on full rejects writes because its disk is full
              description: >-
                Free space has reached `log.disk.reserve`, so the broker rejects writes. Delete topics, lower their retention or
                enlarge the volume. Writes resume without a restart. See docs/storage.md#full-disk.
              runbook: docs/alerts.md#kaasddiskfull
      - eval_time: 30m
        alertname: KaasdStoredQuotasInactive
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a does not enforce its stored quotas
              description: >-
                The broker ignores quotas that were stored with `quota.model=kafka`. Restart it with that setting to enforce or
                remove them.
              runbook: docs/alerts.md#kaasdstoredquotasinactive
      - eval_time: 30m
        alertname: KaasdUnsupportedRequests
        exp_alerts:
          - exp_labels: {severity: info, instance: a, api: ListOffsets}
            exp_annotations:
              summary: a client of kaasd on a keeps sending unsupported requests
              description: >-
                A client keeps sending an API version that kaasd does not support, and sees closed connections. The log names the
                client. Upgrade it.
              runbook: docs/alerts.md#kaasdunsupportedrequests
  - name: a stalled last stable offset
    interval: 1m
    input_series:
      - series: kaasd_last_stable_offset_stall_seconds{job="kaasd",instance="a"}
        values: 0+60x30
    alert_rule_test:
      - eval_time: 16m
        alertname: KaasdLastStableOffsetStalled
        exp_alerts: []
      - eval_time: 25m
        alertname: KaasdLastStableOffsetStalled
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: a}
            exp_annotations:
              summary: a transaction on a has blocked read_committed consumers for 20 minutes
              description: >-
                An open transaction has blocked `read_committed` consumers for 20 minutes. Fix any storage error in the log.
                Otherwise abort the transaction, as in docs/clients.md#blocked-consumers.
              runbook: docs/alerts.md#kaasdlaststableoffsetstalled
  - name: a failing, a stalled and a busy log cleaner
    interval: 1m
    input_series:
      - series: kaasd_log_cleaner_uncleanable_partitions{job="kaasd",instance="failing"}
        values: 1x60
      - series: kaasd_log_cleaner_pending_partitions{job="kaasd",instance="stalled"}
        values: 1x60
      - series: kaasd_log_cleaner_read_bytes_total{job="kaasd",instance="stalled"}
        values: 5x60
      - series: kaasd_log_cleaner_pending_partitions{job="kaasd",instance="busy"}
        values: 1x60
      - series: kaasd_log_cleaner_read_bytes_total{job="kaasd",instance="busy"}
        values: 0+1000x60
    alert_rule_test:
      - eval_time: 30m
        alertname: KaasdLogCleanerStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: failing}
            exp_annotations:
              summary: the log cleaner on failing is stuck
              description: >-
                Compaction has made no progress for 15 minutes, so compacted partitions grow. Search the log for `cannot compact
                partition`. Without that message, check the `log.cleaner.*` settings.
              runbook: docs/alerts.md#kaasdlogcleanerstuck
          - exp_labels: {severity: warning, job: kaasd, instance: stalled}
            exp_annotations:
              summary: the log cleaner on stalled is stuck
              description: >-
                Compaction has made no progress for 15 minutes, so compacted partitions grow. Search the log for `cannot compact
                partition`. Without that message, check the `log.cleaner.*` settings.
              runbook: docs/alerts.md#kaasdlogcleanerstuck
  - name: backups that stop, or never leave the machine
    interval: 5m
    input_series:
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="never",kind="full"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="never",kind="linked"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="never",kind="uploaded"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="copied",kind="full"}
        values: 0+300x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="copied",kind="linked"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="copied",kind="uploaded"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="uploading",kind="full"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="uploading",kind="linked"}
        values: 0+300x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="uploading",kind="uploaded"}
        values: 0+300x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="stopped",kind="full"}
        values: 60x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="stopped",kind="linked"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="stopped",kind="uploaded"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="linked",kind="full"}
        values: 0x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="linked",kind="linked"}
        values: 0+300x340
      - series: kaasd_backup_last_success_timestamp_seconds{job="kaasd",instance="linked",kind="uploaded"}
        values: 0x340
    alert_rule_test:
      - eval_time: 25h
        alertname: KaasdBackupStale
        exp_alerts: []
      - eval_time: 27h
        alertname: KaasdBackupStale
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: stopped}
            exp_annotations:
              summary: kaasd on stopped has no full or uploaded backup of the last 26 hours
              description: >-
                The last full or uploaded backup is over 26 hours old. Read the output of your backup job. A linked backup counts
                only after `kaasd storage mark-uploaded`. If the broker needs no more backups, delete `.backup.*` in its data
                directory.
              runbook: docs/alerts.md#kaasdbackupstale
          - exp_labels: {severity: warning, job: kaasd, instance: linked}
            exp_annotations:
              summary: kaasd on linked has no full or uploaded backup of the last 26 hours
              description: >-
                The last full or uploaded backup is over 26 hours old. Read the output of your backup job. A linked backup counts
                only after `kaasd storage mark-uploaded`. If the broker needs no more backups, delete `.backup.*` in its data
                directory.
              runbook: docs/alerts.md#kaasdbackupstale
  - name: the memory budget of consumer groups
    interval: 1m
    input_series:
      - series: kaasd_group_memory_bytes{job="kaasd",instance="a",kind="offsets"}
        values: 28000000x60
      - series: kaasd_group_memory_limit_bytes{job="kaasd",instance="a",kind="offsets"}
        values: 32000000x60
      - series: kaasd_group_memory_bytes{job="kaasd",instance="a",kind="members"}
        values: 0x60
      - series: kaasd_group_memory_limit_bytes{job="kaasd",instance="a",kind="members"}
        values: 16000000x60
    alert_rule_test:
      - eval_time: 4m
        alertname: KaasdGroupsNearlyFull
        exp_alerts: []
      - eval_time: 30m
        alertname: KaasdGroupsNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: kaasd, instance: a, kind: offsets}
            exp_annotations:
              summary: consumer group offsets on a use 87.5% of their memory budget
              description: >-
                Group members or offsets use over 80% of their memory budget. At 100%, new ones are rejected. Delete unused groups,
                or raise `memory.limit`.
              runbook: docs/alerts.md#kaasdgroupsnearlyfull
  # In the cluster tests, instance b is healthy or has only a brief problem.
  - name: KaasdClusterBrokersDiffer
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_differing_brokers{instance="a",subject="credentials.file"}', values: '1x30'}
      - {series: 'kaasd_cluster_differing_brokers{instance="a",subject="quota overrides"}', values: '1x30'}
      - {series: 'kaasd_cluster_differing_brokers{instance="b",subject="quota.model"}', values: '0x15 2x15'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdClusterBrokersDiffer
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, subject: credentials.file}
            exp_annotations:
              summary: kaasd on a and other brokers differ in credentials.file
              description: >-
                Brokers have had different settings or files for 15 minutes. `kaasd cluster status` names them. Finish the rolling
                change, or copy the file.
              runbook: docs/alerts.md#kaasdclusterbrokersdiffer
  - name: KaasdClusterQuotaOverridesDiffer
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_differing_brokers{instance="a",subject="credentials.file"}', values: '1x30'}
      - {series: 'kaasd_cluster_differing_brokers{instance="a",subject="quota overrides"}', values: '1x30'}
      - {series: 'kaasd_cluster_differing_brokers{instance="b",subject="quota overrides"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdClusterQuotaOverridesDiffer
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, subject: quota overrides}
            exp_annotations:
              summary: kaasd on a has other quota overrides than other brokers
              description: >-
                With `quota.model=user`, each broker has its own overrides, and these differ. Repeat the change with `kaasd quota
                set`, or use `quota.model=kafka`.
              runbook: docs/alerts.md#kaasdclusterquotaoverridesdiffer
  - name: KaasdSyncNotReady
    interval: 1m
    input_series:
      - {series: 'kaasd_sync_ready{instance="a"}', values: '0x30'}
      - {series: 'kaasd_sync_ready{instance="b"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdSyncNotReady
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd-sync on a does not apply KafkaUser resources
              description: >-
                kaasd-sync does not apply KafkaUser resources. New users cannot log in, and deleted ones still can. Its log has the
                cause.
              runbook: docs/alerts.md#kaasdsyncnotready
  - name: KaasdClusterEtcdFilling
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_etcd_used_bytes{instance="a",member="e1"}', values: '60x30'}
      - {series: 'kaasd_cluster_etcd_quota_bytes{instance="a",member="e1"}', values: '100x30'}
      - {series: 'kaasd_cluster_etcd_used_bytes{instance="a",member="e2"}', values: '60x30'}
      - {series: 'kaasd_cluster_etcd_quota_bytes{instance="a",member="e2"}', values: '200x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterEtcdFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, member: e1}
            exp_annotations:
              summary: the etcd member e1 uses 60% of its quota
              description: >-
                An etcd member uses over half of its quota, at which all writes stop. Check that its history is compacted, or raise
                `--quota-backend-bytes`.
              runbook: docs/alerts.md#kaasdclusteretcdfilling
  - name: KaasdClusterRepeatedFencing
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_fencings_total{instance="a"}', values: '0x5 1x5 2x5 3x12'}
      - {series: 'kaasd_cluster_fencings_total{instance="b"}', values: '0x5 1x5 2x18'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterRepeatedFencing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a keeps losing its lease
              description: >-
                The broker has lost its partitions three times in 30 minutes. Look for CPU throttling, swapping and packet loss. A
                longer `cluster.lease` tolerates longer pauses, but slows failover.
              runbook: docs/alerts.md#kaasdclusterrepeatedfencing
  - name: KaasdClusterSlowCommits
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="a",le="1"}', values: '0+90x30'}
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="b",le="1"}', values: '0+100x30'}
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="a",le="5"}', values: '0+100x30'}
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="b",le="5"}', values: '0+100x30'}
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="a",le="+Inf"}', values: '0+100x30'}
      - {series: 'kaasd_cluster_commit_duration_seconds_bucket{instance="b",le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterSlowCommits
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: acknowledgements of a are slow
              description: >-
                One in a hundred commits takes over 2 seconds. The cluster dashboard shows whether the bucket or etcd is slow.
              runbook: docs/alerts.md#kaasdclusterslowcommits
  - name: KaasdClusterCheckpointsBehind
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_checkpoint_age_seconds{instance="a"}', values: '0+60x30'}
      - {series: 'kaasd_cluster_checkpoint_age_seconds{instance="b"}', values: '60x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterCheckpointsBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: checkpoints of a are behind
              description: >-
                Records have waited over 5 minutes for a checkpoint, so a failover takes longer. Fix the error in the log. Without
                one, the broker lacks bandwidth to the bucket.
              runbook: docs/alerts.md#kaasdclustercheckpointsbehind
  - name: KaasdClusterMetadataErrors
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_metadata_errors_total{instance="a",operation="copy"}', values: '0+1x30'}
      - {series: 'kaasd_cluster_metadata_errors_total{instance="b",operation="copy"}', values: '0x17 1x12'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterMetadataErrors
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, operation: copy}
            exp_annotations:
              summary: the metadata operation copy keeps failing on a
              description: >-
                The topics, ACLs and quotas on this broker, or their copy in the bucket, may be outdated. The log has the cause.
              runbook: docs/alerts.md#kaasdclustermetadataerrors
  - name: KaasdClusterCleanupFailing
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_gc_errors_total{instance="a"}', values: '0+1x60'}
      - {series: 'kaasd_cluster_gc_errors_total{instance="b"}', values: '0x35 1x25'}
    alert_rule_test:
      - eval_time: 40m
        alertname: KaasdClusterCleanupFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a cannot clean up the bucket
              description: >-
                The broker cannot delete old objects, so the bucket grows. Check that its credentials may list and delete objects.
              runbook: docs/alerts.md#kaasdclustercleanupfailing
  - name: KaasdClusterStoreCredentialsReloadFailing
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_store_credentials_last_reload_successful{instance="a"}', values: '0x30'}
      - {series: 'kaasd_cluster_store_credentials_last_reload_successful{instance="b"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterStoreCredentialsReloadFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a cannot reload its object store credentials
              description: >-
                The bucket's credentials cannot be reloaded. The previous ones stay active, but a restart would fail. The log has
                the cause.
              runbook: docs/alerts.md#kaasdclusterstorecredentialsreloadfailing
  - name: KaasdClusterPeersUnreachable
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_peer_requests_total{instance="a",method="m",result="unavailable"}', values: '0+5x30'}
      - {series: 'kaasd_cluster_peer_requests_total{instance="b",method="m",result="unavailable"}', values: '0x17 5x12'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterPeersUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a cannot reach another broker
              description: >-
                Calls to another broker fail, which affects transactions, share groups and cluster-wide quotas. Check
                `cluster.advertise` and the firewall.
              runbook: docs/alerts.md#kaasdclusterpeersunreachable
  - name: KaasdClusterQuotaFallback
    interval: 1m
    input_series:
      - {series: 'kaasd_cluster_quota_fallback_buckets{instance="a"}', values: '2x30'}
      - {series: 'kaasd_cluster_quota_fallback_buckets{instance="b"}', values: '0x18 2x2 0x9'}
    alert_rule_test:
      - eval_time: 20m
        alertname: KaasdClusterQuotaFallback
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: kaasd on a gets no share of some cluster quotas
              description: >-
                The broker enforces an equal part of some cluster-wide quotas, whatever its demand. Check `memory.limit`, and that
                the brokers reach each other.
              runbook: docs/alerts.md#kaasdclusterquotafallback
  - name: KaasdTenantNearLimit
    interval: 1m
    input_series:
      - {series: 'kaasd_tenant_usage{instance="a",pool="p",resource="groups"}', values: '5x30'}
      - {series: 'kaasd_tenant_usage{instance="b",pool="p",resource="groups"}', values: '4x30'}
      - {series: 'kaasd_tenant_limit{instance="a",pool="p",resource="groups"}', values: '10x30'}
      - {series: 'kaasd_tenant_limit{instance="b",pool="p",resource="groups"}', values: '10x30'}
      - {series: 'kaasd_tenant_usage{instance="a",pool="p",resource="connections"}', values: '5x30'}
      - {series: 'kaasd_tenant_usage{instance="b",pool="p",resource="connections"}', values: '5x30'}
      - {series: 'kaasd_tenant_limit{instance="a",pool="p",resource="connections"}', values: '10x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdTenantNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, pool: p, resource: groups}
            exp_annotations:
              summary: tenant p holds over 80% of its limit on groups
              description: >-
                A tenant holds over 80% of a limit. At 100%, its requests are rejected. Ask the team to delete what it does not
                use, or raise the limit with `kaasd tenant set`. If `kaasd quota top` shows a fair limit instead, enlarge the disk
                or `memory.limit`.
              runbook: docs/alerts.md#kaasdtenantnearlimit
  - name: KaasdTenantNearLimit at a fair limit, once, and not for what is evicted
    interval: 1m
    input_series:
      - {series: 'kaasd_tenant_usage{instance="a",pool="shop",resource="storage"}', values: '35x30'}
      - {series: 'kaasd_tenant_limit{instance="a",pool="shop",resource="storage"}', values: '200x30'}
      - {series: 'kaasd_tenant_fair_limit{instance="a",pool="shop",resource="storage"}', values: '37x30'}
      - {series: 'kaasd_tenant_usage{instance="a",user="u",resource="offsets"}', values: '9x30'}
      - {series: 'kaasd_tenant_fair_limit{instance="a",user="u",resource="offsets"}', values: '10x30'}
      - {series: 'kaasd_tenant_usage{instance="a",pool="shop",resource="connections"}', values: '9x30'}
      - {series: 'kaasd_tenant_limit{instance="a",pool="shop",resource="connections"}', values: '11x30'}
      - {series: 'kaasd_tenant_fair_limit{instance="a",pool="shop",resource="connections"}', values: '10x30'}
      - {series: 'kaasd_tenant_usage{instance="a",pool="web",resource="storage"}', values: '6x30'}
      - {series: 'kaasd_tenant_fair_limit{instance="a",pool="web",resource="storage"}', values: '10x30'}
      - {series: 'kaasd_tenant_usage{instance="a",pool="web",resource="fetch_sessions"}', values: '10x30'}
      - {series: 'kaasd_tenant_fair_limit{instance="a",pool="web",resource="fetch_sessions"}', values: '10x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdTenantNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, pool: shop, resource: storage}
            exp_annotations:
              summary: tenant shop holds over 80% of its limit on storage
              description: >-
                A tenant holds over 80% of a limit. At 100%, its requests are rejected. Ask the team to delete what it does not
                use, or raise the limit with `kaasd tenant set`. If `kaasd quota top` shows a fair limit instead, enlarge the disk
                or `memory.limit`.
              runbook: docs/alerts.md#kaasdtenantnearlimit
          - exp_labels: {severity: warning, user: u, resource: offsets}
            exp_annotations:
              summary: tenant u holds over 80% of its limit on offsets
              description: >-
                A tenant holds over 80% of a limit. At 100%, its requests are rejected. Ask the team to delete what it does not
                use, or raise the limit with `kaasd tenant set`. If `kaasd quota top` shows a fair limit instead, enlarge the disk
                or `memory.limit`.
              runbook: docs/alerts.md#kaasdtenantnearlimit
          - exp_labels: {severity: warning, instance: a, pool: shop, resource: connections}
            exp_annotations:
              summary: tenant shop holds over 80% of its limit on connections
              description: >-
                A tenant holds over 80% of a limit. At 100%, its requests are rejected. Ask the team to delete what it does not
                use, or raise the limit with `kaasd tenant set`. If `kaasd quota top` shows a fair limit instead, enlarge the disk
                or `memory.limit`.
              runbook: docs/alerts.md#kaasdtenantnearlimit
  - name: KaasdBudgetFilling
    interval: 1m
    input_series:
      - {series: 'kaasd_budget_usage{instance="a",resource="offsets"}', values: '9x30'}
      - {series: 'kaasd_budget_limit{instance="a",resource="offsets"}', values: '10x30'}
      - {series: 'kaasd_budget_usage{instance="a",resource="fetch_sessions"}', values: '10x30'}
      - {series: 'kaasd_budget_limit{instance="a",resource="fetch_sessions"}', values: '10x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdBudgetFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, resource: offsets}
            exp_annotations:
              summary: the tenants hold over 80% of the capacity for offsets on a
              description: >-
                All tenants together hold over 80% of a resource. `kaasd_tenant_usage` shows who holds most. Limit that tenant, or
                enlarge the disk or `memory.limit`.
              runbook: docs/alerts.md#kaasdbudgetfilling
  - name: KaasdTransactionalIDsFilling
    interval: 1m
    input_series:
      - {series: 'kaasd_budget_usage{instance="a",resource="transactional_id_bytes"}', values: '9x30'}
      - {series: 'kaasd_budget_limit{instance="a",resource="transactional_id_bytes"}', values: '10x30'}
      - {series: 'kaasd_budget_usage{instance="b",resource="transactional_id_bytes"}', values: '7x30'}
      - {series: 'kaasd_budget_limit{instance="b",resource="transactional_id_bytes"}', values: '10x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdTransactionalIDsFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, resource: transactional_id_bytes}
            exp_annotations:
              summary: transactional IDs take over 80% of their memory budget on a
              description: >-
                Transactional IDs use over 80% of their memory budget. At 100%, idle IDs expire early. Find the holder in
                `kaasd_tenant_usage`, and set its `max_transactional_ids`, or raise `memory.limit`.
              runbook: docs/alerts.md#kaasdtransactionalidsfilling
  - name: KaasdGroupLosingRecords for a stopped and a slow group, but not for an old trim
    interval: 1m
    input_series:
      - {series: 'kaasd_group_deleted_unread_records{instance="a",group="stopped",topic="orders"}', values: '0x20 4900x30'}
      - {series: 'kaasd_group_deleted_unread_records{instance="a",group="slow",topic="orders"}', values: '0x20 700 0x29'}
      - {series: 'kaasd_group_deleted_unread_records{instance="a",group="trimmed",topic="orders"}', values: '_x15 90x3 stale _ 90x30'}
      - {series: 'kaasd_group_deleted_unread_records{instance="a",group="resumed",topic="orders"}', values: '90x20 0x30'}
      - {series: 'kaasd_group_deleted_unread_records{instance="a",group="_other",topic="orders"}', values: '0+9x50'}
    alert_rule_test:
      - eval_time: 25m
        alertname: KaasdGroupLosingRecords
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, group: stopped, topic: orders}
            exp_annotations:
              summary: group stopped is losing records of orders
              description: >-
                Retention or a trim has deleted records that a group had not read. Its lag omits them. Run `kaasd group describe` to
                see why it is behind, and raise the retention. `kaasd topic describe` says whether a total retention applies.
              runbook: docs/alerts.md#kaasdgrouplosingrecords
          - exp_labels: {severity: warning, instance: a, group: slow, topic: orders}
            exp_annotations:
              summary: group slow is losing records of orders
              description: >-
                Retention or a trim has deleted records that a group had not read. Its lag omits them. Run `kaasd group describe` to
                see why it is behind, and raise the retention. `kaasd topic describe` says whether a total retention applies.
              runbook: docs/alerts.md#kaasdgrouplosingrecords
      - eval_time: 40m
        alertname: KaasdGroupLosingRecords
        exp_alerts: []
  - name: KaasdSharedLimitThrottling
    interval: 1m
    input_series:
      - {series: 'kaasd_quota_shared_throttled_seconds_total{instance="a",scope="pool",name="p",direction="produce"}', values: '0+50x30'}
      - {series: 'kaasd_quota_shared_throttled_seconds_total{instance="a",scope="topic",name="t",direction="produce"}', values: '0+5x30'}
      - {series: 'kaasd_quota_shared_throttled_seconds_total{instance="a",scope="topic",name="t",direction="fetch"}', values: '0+50x30'}
      - {series: 'kaasd_quota_shared_throttled_seconds_total{instance="a",scope="broker",direction="fetch"}', values: '0+50x30'}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="pool",name="p",direction="produce"}', values: '1048576x30'}
      - {series: 'kaasd_quota_shared_limit_bytes_per_second{instance="a",scope="topic",name="t",direction="produce"}', values: '1000x30'}
    alert_rule_test:
      - eval_time: 6m
        alertname: KaasdSharedLimitThrottling
        exp_alerts:
          - &poolIsThrottled
            exp_labels: {severity: warning, scope: pool, name: p, direction: produce}
            exp_annotations:
              summary: the limit of tenant p throttles produce to 1MiB/s
              description: >-
                A shared limit has throttled producers for 5 minutes without a pause, so they may fail records. `kaasd quota top`
                names the application that uses most of it. Limit that application, or raise the limit.
              runbook: docs/alerts.md#kaasdsharedlimitthrottling
      - eval_time: 25m
        alertname: KaasdSharedLimitThrottling
        exp_alerts:
          - *poolIsThrottled
          - exp_labels: {severity: warning, instance: a, scope: topic, name: t, direction: fetch}
            exp_annotations:
              summary: the topic rule t throttles fetch
              description: >-
                A shared limit has throttled clients for over half of the last 15 minutes.
              runbook: docs/alerts.md#kaasdsharedlimitthrottling
          - exp_labels: {severity: warning, instance: a, scope: broker, direction: fetch}
            exp_annotations:
              summary: the broker total throttles fetch
              description: >-
                A shared limit has throttled clients for over half of the last 15 minutes.
              runbook: docs/alerts.md#kaasdsharedlimitthrottling
  - interval: 1m
    input_series:
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="late"}', values: 9 1 9 1 9 1 9 1 9}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="late"}', values: 1x8}
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="one-stall"}', values: 2 2 2 2 2 2 2 10 2}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="one-stall"}', values: 1x8}
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="long-interval"}', values: 30x8}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="long-interval"}', values: 30x8}
    alert_rule_test:
      - eval_time: 8m
        alertname: KaasdSyncsBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: late}
            exp_annotations:
              summary: records on late reach the disk late
              description: >-
                Records wait too long for the disk. Look for another program on the volume, a failing device, or a volume at its
                limit of operations or bytes.
              runbook: docs/alerts.md#kaasdsyncsbehind
  - name: a disk that hangs is no slow disk, short stall or long interval
    interval: 1m
    input_series:
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="hung"}', values: 0 0 30 90 0}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="hung"}', values: 1x4}
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="slow"}', values: 15x4}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="slow"}', values: 1x4}
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="one-stall"}', values: 0 0 0 40 0}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="one-stall"}', values: 1x4}
      - {series: 'kaasd_storage_oldest_unsynced_seconds{instance="long-interval"}', values: 60x4}
      - {series: 'kaasd_storage_flush_interval_seconds{instance="long-interval"}', values: 60x4}
    alert_rule_test:
      - eval_time: 3m
        alertname: KaasdDiskHung
        exp_alerts:
          - exp_labels: {severity: critical, instance: hung}
            exp_annotations:
              summary: the disk of data.dir on hung hangs
              description: >-
                A write has not returned for over 20 seconds, so producers time out. Look for a frozen file system, a detached
                volume or I/O errors in `dmesg`. A restart does not help.
              runbook: docs/alerts.md#kaasddiskhung
      - {eval_time: 4m, alertname: KaasdDiskHung, exp_alerts: []}
  - name: a failed flush outlasts a further restart, and ends after half an hour
    interval: 1m
    input_series:
      - {series: 'kaasd_storage_last_failed_flush_timestamp_seconds{instance="a"}', values: 0 0 120 0x40}
      - {series: 'kaasd_storage_last_failed_flush_timestamp_seconds{instance="healthy"}', values: 0x43}
    alert_rule_test:
      - {eval_time: 1m, alertname: KaasdDiskFlushFailed, exp_alerts: []}
      - eval_time: 20m
        alertname: KaasdDiskFlushFailed
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: the disk of data.dir on a has failed a flush
              description: >-
                The broker has exited after an I/O error, or has met one during its start. It has recovered, but the disk may be
                dying. Read `dmesg`, take a backup, and replace the disk. See docs/storage.md#failures.
              runbook: docs/alerts.md#kaasddiskflushfailed
      - {eval_time: 33m, alertname: KaasdDiskFlushFailed, exp_alerts: []}
  - name: a start time that varies by a second is no restart
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="kaasd",instance="a"}', values: '100 101 100 101 100 101'}
    alert_rule_test:
      - {eval_time: 5m, alertname: KaasdRestarting, exp_alerts: []}
