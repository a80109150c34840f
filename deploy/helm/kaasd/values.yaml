# Build the images with "make publish", which pushes them and a chart that names them to your registry.
image:
  repository: kaasd
  tag: latest
  # Such as sha256:...; it takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
# Name of the StatefulSet and its Service. The default derives from the release name.
fullnameOverride: ""

# Kafka listeners by name. protocol is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
# Optional: nodePort, and advertised (host:port; the default is the Service's name).
# In cluster mode, cluster.fixedAddresses selects the default, and advertised must use $(POD_INDEX).
# With service, a listener gets its own Service, and in cluster mode also one for each broker.
# Its keys are type, annotations, externalTrafficPolicy, loadBalancerClass and loadBalancerSourceRanges.
# If each broker has a load balancer with health checks, set cluster.join.delay in config; see docs/proxies.md.
listeners:
  client:
    port: 9092
    protocol: SASL_PLAINTEXT

# Broker settings with flat keys; see docs/reference/settings.md. They are stored in a ConfigMap,
# so pass secret settings through env. A change restarts the brokers.
config:
  quota.model: kafka
  shutdown.delay: 5s

# Cluster mode: several brokers on etcd and an existing bucket. It needs Kubernetes 1.28.
# Other cluster.* settings, such as cluster.prefix and cluster.cache.bytes, go in config.
cluster:
  enabled: false
  replicas: 3
  # Stops all brokers and changes nothing else. replicas=0 would also delete their Services.
  stopped: false
  # Gives each broker a Service, and advertises its name, such as kaasd-0.kafka.svc, instead of the pod's.
  # Clients then need not wait for DNS after a restart. The brokers' certificate must cover these names.
  # To turn it on without an outage, add the names to the certificate, wait two minutes, and upgrade.
  # Turning it off, also by helm rollback, deletes the Services at once, and clients wait for each broker's restart.
  fixedAddresses: false
  # A volume source for the cache, such as {ephemeral: {volumeClaimTemplate: ...}}.
  # The default is an emptyDir, with a request for cluster.cache.bytes of ephemeral-storage.
  cacheVolume: {}
  # With stopped=true, runs a Job that has the brokers' settings and Secrets; see docs/kubernetes.md.
  job:
    # recover or import.
    command: ""
    # For import: the single node's PersistentVolumeClaim.
    claim: ""
  etcd:
    # Run three members of etcd in this release. On a running cluster, this needs a recovery.
    bundled: false
    # Or the client URL of each member of an existing etcd.
    endpoints: []
    # Secret with ca.crt.
    caSecret: ""
    # Secret with tls.crt and tls.key, the client certificate.
    clientSecret: ""
    # For an etcd with passwords: the user, and a Secret that holds its password under passwordKey.
    user: ""
    passwordSecret: ""
    passwordKey: password
    # The remaining values apply to the bundled etcd.
    # Secret with the members' tls.crt and tls.key. Unless it, caSecret and clientSecret are set,
    # the chart generates all three, which needs helm install or upgrade.
    memberSecret: ""
    image:
      repository: gcr.io/etcd-development/etcd
      tag: v3.7.5
      digest: ""
      pullPolicy: IfNotPresent
    # Each member's volume, which should be an SSD. An upgrade cannot change these two.
    size: 10Gi
    storageClass: ""
    # An upgrade fails if it would restart the members while one is not ready. To go ahead, set this
    # to the revision that the error names. It does not apply to later upgrades.
    forceRevision: 0
    # Enough for the highest cluster.fast.commit.rate.
    resources:
      requests: {cpu: 200m, memory: 2Gi}
      limits: {memory: 2Gi}
  s3:
    endpoint: ""
    bucket: ""
    # Empty selects the region in an AWS endpoint, or else us-east-1.
    region: ""
    # path or virtual. Empty decides by the endpoint.
    addressing: ""
    # AES256, aws:kms or aws:kms:dsse. Empty selects the bucket's default.
    encryption: ""
    kmsKeyId: ""
    # Secret with ca.crt.
    caSecret: ""
    # Secret whose key "credentials" is an AWS credentials file.
    existingSecret: ""
    # Or an existing ServiceAccount that is bound to an AWS role.
    serviceAccountName: ""

tls:
  # Secret with tls.crt and tls.key. SSL and SASL_SSL listeners require it.
  existingSecret: ""
  # Secret with ca.crt. If set, SSL listeners require a client certificate from this CA.
  clientCASecret: ""

# With sync.enabled=false, one of these provides credentials.json.
credentials:
  existingSecret: ""
  # A volume source, such as {persistentVolumeClaim: {claimName: shared}}.
  volume: {}
  # Path of the file within the Secret or volume.
  path: credentials.json

# The entries of a version 2 tenant file, such as [{name: shop, namespace: true, produce: 20MiB}].
# They need authorizer.class.name in config. The brokers apply a change without a restart,
# except when the list becomes empty or stops being so. Removing an entry deletes no tenant.
tenants: []

# The quota policy. The broker reloads it without a restart.
policy:
  content: {}
  # Or a ConfigMap with the key policy.yaml.
  existingConfigMap: ""

http:
  # Secret with web.yml (http.config.file) and the files that it refers to. Without one, the chart
  # generates a password for the user kaasd in the Secret NAME-http, and gives it to the ServiceMonitor.
  # Do not name that Secret here, or an upgrade deletes it.
  existingSecret: ""
  # Scheme of probes and scrapes: HTTPS if web.yml enables TLS.
  scheme: HTTP

# These replace the broker's probes. A kubelet sends no client certificate, so if web.yml
# requires one, set both to {tcpSocket: {port: http}}. Basic authentication needs no change.
# The chart adds the cluster.join.delay of config to their initialDelaySeconds.
livenessProbe: {}
readinessProbe: {}

# If there are annotations, such as an AWS role, the broker gets a ServiceAccount with them.
serviceAccount:
  annotations: {}

# The Service of the listeners that have none of their own.
service:
  type: ClusterIP
  annotations: {}

# Restricts who can reach the brokers.
# Both lists hold NetworkPolicy peers. In cluster mode, only brokers can reach port 9095.
networkPolicy:
  enabled: false
  # Who can reach the listeners. Empty allows all clients.
  kafkaFrom: []
  # Who can reach the HTTP port, such as Prometheus. Empty allows no pod; probes still work.
  # They can also read the bundled etcd's metrics, on port 2381.
  httpFrom: []

# An upgrade cannot change these. To enlarge the volume, edit its PersistentVolumeClaim.
# They do not apply in cluster mode, which keeps only a cache; see cluster.cacheVolume.
persistence:
  # If false, records and quota overrides are lost with the pod.
  enabled: true
  size: 10Gi
  storageClass: ""

# The broker sizes its memory budgets by the limit.
# On a busy node, it gets only the CPU that it requests. Raise that for a broker with much traffic.
resources:
  requests: {cpu: 100m, memory: 512Mi}
  limits: {memory: 512Mi}
# Keep this above shutdown.delay plus shutdown.timeout.
terminationGracePeriodSeconds: 45
env: []
extraVolumes: []
extraVolumeMounts: []

# For the brokers. In cluster mode, the default spreads them over nodes.
topologySpreadConstraints: []

# These apply to all pods. Of affinity, those other than the brokers get only nodeAffinity.
# podLabels, nodeSelector, tolerations, affinity and priorityClassName under sync or cluster.etcd replace them.
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# kaasd-sync writes credentials.json from the namespace's KafkaUser resources.
sync:
  enabled: true
  image:
    repository: kaasd-sync
    tag: latest
    digest: ""
    pullPolicy: IfNotPresent
  apiGroup: kaasd.io
  apiVersion: v1alpha1
  # Install the CRD for this group, unless the cluster already has it.
  installCRD: true
  # Label selector for the resources, such as strimzi.io/cluster=main.
  selector: ""
  # Prefix for the names of generated password Secrets.
  secretPrefix: ""
  resources:
    requests: {cpu: 20m, memory: 64Mi}
    limits: {memory: 256Mi}

# serviceMonitor and prometheusRule need the Prometheus Operator's CRDs.
serviceMonitor:
  enabled: false
  labels: {}
  # Further fields of the broker's endpoint, such as interval. With http.existingSecret, also basicAuth and tlsConfig.
  endpoint: {}
prometheusRule:
  enabled: false
  labels: {}
# A ConfigMap for Grafana's dashboard sidecar.
dashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}
