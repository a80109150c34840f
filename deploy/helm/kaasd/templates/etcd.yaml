{{- if include "kaasd.bundledEtcd" . }}
{{- include "kaasd.validate" . }}
{{- $etcd := include "kaasd.etcd" . | fromYaml }}
{{- $name := print (include "kaasd.name" .) "-etcd" }}
{{- $host := print "$(POD_NAME)." (include "kaasd.etcdDomain" .) }}
{{- $selector := include "kaasd.etcdSelector" . | fromYaml }}
{{- $pod := include "kaasd.otherPodValues" (list . $etcd) | fromYaml }}
{{- /* A requirement would keep members from restarting on a small cluster whose volumes are local. */}}
{{- $apart := list }}
{{- range $key, $weight := dict "kubernetes.io/hostname" 100 "topology.kubernetes.io/zone" 50 }}
{{- $term := dict "topologyKey" $key "labelSelector" (dict "matchLabels" $selector) }}
{{- $apart = dict "weight" $weight "podAffinityTerm" $term | append $apart }}
{{- end }}
{{- if not $pod.affinity.podAntiAffinity }}
{{- $_ := dict "preferredDuringSchedulingIgnoredDuringExecution" $apart | set $pod.affinity "podAntiAffinity" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kaasd.metadata" (list . "-etcd") | nindent 2 }}
spec:
  replicas: 3
  serviceName: {{ $name }}
  # No member is ready without a second one.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (deepCopy $selector) $pod.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kaasd.podSpec" $pod | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: etcd
          image: {{ include "kaasd.image" $etcd.image }}
          imagePullPolicy: {{ $etcd.image.pullPolicy }}
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --quota-backend-bytes=4294967296
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://{{ $host }}:2379
            - --client-cert-auth
            - --trusted-ca-file=/etc/etcd/ca/ca.crt
            - --cert-file=/etc/etcd/member/tls.crt
            - --key-file=/etc/etcd/member/tls.key
            - --listen-peer-urls=https://0.0.0.0:2380
            - --initial-advertise-peer-urls=https://{{ $host }}:2380
            - --peer-client-cert-auth
            - --peer-trusted-ca-file=/etc/etcd/ca/ca.crt
            - --peer-cert-file=/etc/etcd/member/tls.crt
            - --peer-key-file=/etc/etcd/member/tls.key
            # Members still verify each other's certificates, but do not look up the caller's address in DNS.
            - --peer-skip-client-san-verification
          # Only a member without data reads these. A later one overrides an earlier one; see etcd-formed.yaml.
          envFrom:
            - configMapRef: {name: {{ $name }}}
            - configMapRef: {name: {{ $name }}-formed, optional: true}
            - configMapRef: {name: {{ $name }}-join, optional: true}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # For "kubectl exec POD -- etcdctl".
            - {name: ETCDCTL_ENDPOINTS, value: "https://{{ $host }}:2379"}
            - {name: ETCDCTL_CACERT, value: /etc/etcd/ca/ca.crt}
            - {name: ETCDCTL_CERT, value: /etc/etcd/member/tls.crt}
            - {name: ETCDCTL_KEY, value: /etc/etcd/member/tls.key}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            # DNS can return a member's old address for 30 s. Until then, no other member may stop.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml $etcd.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: ca, mountPath: /etc/etcd/ca, readOnly: true}
            - {name: member, mountPath: /etc/etcd/member, readOnly: true}
      volumes:
        - name: ca
          secret: {secretName: {{ quote $etcd.caSecret }}, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}
        - name: member
          secret: {secretName: {{ quote $etcd.memberSecret }}, defaultMode: 0440}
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
