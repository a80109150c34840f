# The policy of kaasd demo --serve. The broker applies changes when you save.
version: 1
broker: {produce: 14MiB}
pools:
  - name: analytics
    client_ids: ["etl-*"]
    weight: 3
  - name: batch
    client_ids: [backfill]
  - name: telemetry
    client_ids: ["metrics-*"]
    produce: 400KiB
    mode: observe
  - name: reporting
    client_ids: [reports]
    max_groups: 10
