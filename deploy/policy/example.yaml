# yaml-language-server: $schema=schema.json
version: 1
quotas:                       # base quotas; these two need quota.model=kafka
  - {client_id: loader, produce: 5MiB}
  - {user_default: true, fetch: 20MiB}
broker: {produce: 100MiB, fetch: 200MiB}   # the total, shared fairly
pools:                        # the first that matches, enforced ones before observed
  - name: analytics
    users: [bi, "etl-*"]      # a trailing * makes a prefix
    produce: 20MiB            # one limit for all members together
    burst: 60s                # how much of it may be saved up; default 1s
    request: 50%              # of one thread, for all members together
    weight: 3                 # its share of the broker total, a saturated CPU and a cluster's uploads
    max_connections: 200
    topics: ["analytics.*"]   # owned by the pool, whichever user created them
    max_storage: 200GiB
    max_partitions: 2000
    max_groups: 500
    max_transactional_ids: 1000
  - name: batch
    client_ids: ["batch-*"]
    fetch: 10MiB
    mode: observe             # count the excess, throttle nothing
topics:
  - {name: "logs.*", produce: 10MiB}       # one limit for all matching topics
exempt: {users: [admin]}      # from broker, pools and topics
