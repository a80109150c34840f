{{- if include "kaasd.bundledEtcd" . }}
{{- include "kaasd.validate" . }}
{{- include "kaasd.validateEtcdRestart" . }}
{{- $etcd := include "kaasd.etcd" . | fromYaml }}
{{- $name := print (include "kaasd.name" .) "-etcd" }}
{{- $selector := include "kaasd.etcdSelector" . | fromYaml }}
{{- $pod := include "kaasd.etcdPod" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
  annotations:
    checksum/pod: {{ fromYaml $pod | toJson | sha256sum | quote }}
spec:
  replicas: 3
  serviceName: {{ $name }}
  # No member is ready without a second one.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $etcd.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $etcd.size }}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
data:
  {{- $members := list }}
  {{- range until 3 }}
  {{- $members = printf "%s-%d=https://%[1]s-%[2]d.%s:2380" $name . (include "kaasd.etcdDomain" $) | append $members }}
  {{- end }}
  ETCD_INITIAL_CLUSTER: {{ join "," $members }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- toYaml $selector | nindent 4 }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
---
# No other pod has a reason to reach etcd, so this policy does not depend on networkPolicy.enabled.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379}, {port: 2380}]
      from:
        - podSelector: {matchLabels: {{ toJson $selector }}}
    - ports: [{port: 2379}]
      from:
        - podSelector: {matchLabels: {{ include "kaasd.selector" . | fromYaml | toJson }}}
        - podSelector: {matchLabels: {{ include "kaasd.jobSelector" . | fromYaml | toJson }}}
    {{- with (.Values.networkPolicy).httpFrom }}
    - ports: [{port: 2381}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
