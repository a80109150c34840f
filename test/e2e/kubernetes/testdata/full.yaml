listeners:
  client: {port: 9092, protocol: SASL_SSL, nodePort: 30092}
  mtls: {port: 9093, protocol: SSL}
tls: {existingSecret: tls, clientCASecret: tls}
config: {log.retention.bytes: 10737418240}
policy:
  content:
    version: 1
    quotas:
      - {client_id: loader, fetch: 5242880}
service: {type: NodePort, annotations: {team: data}}
persistence: {storageClass: fast}
podLabels: {team: data}
podAnnotations: {team: data}
imagePullSecrets: [{name: registry}]
nodeSelector: {disk: ssd}
tolerations: [{operator: Exists}]
env: [{name: TZ, value: UTC}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
serviceMonitor: {enabled: true, labels: {release: prometheus}, endpoint: {interval: 10s}}
prometheusRule: {enabled: true}
dashboard: {enabled: true}
