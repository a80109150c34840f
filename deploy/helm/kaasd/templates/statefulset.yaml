{{- include "kaasd.validate" . -}}
{{- $volumes := include "kaasd.volumes" . | fromYaml -}}
{{- $clustered := include "kaasd.clustered" . -}}
{{- $httpLogin := include "kaasd.generatedHTTPSecret" . -}}
{{- $persistent := and .Values.persistence.enabled (not $clustered) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ if not $clustered }}1{{ else if .Values.cluster.stopped }}0{{ else }}{{ .Values.cluster.replicas }}{{ end }}
  serviceName: {{ include "kaasd.name" . }}-headless
  # With OrderedReady, an upgrade cannot replace a pod that fails to start.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "kaasd.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "kaasd.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/config" (toYaml .Values.config | sha256sum)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "kaasd.podSpec" .Values | nindent 6 }}
      {{- if (.Values.serviceAccount).annotations }}
      serviceAccountName: {{ include "kaasd.name" . }}
      {{- end }}
      {{- if $clustered }}
      {{- include "kaasd.clusterPodSpec" . | nindent 6 }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      containers:
        - name: kaasd
          image: {{ include "kaasd.image" .Values.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - start
            - --config=/etc/kaasd/config/kaasd.yaml
            {{- range $key, $value := include "kaasd.settings" . | fromYaml }}
            - {{ printf "--%s=%s" (replace "." "-" $key) $value | quote }}
            {{- end }}
          {{- if or $clustered $httpLogin .Values.env }}
          env:
            {{- if $httpLogin }}
            # Commands in the pod find the password beside this file.
            - {name: KAASD_HTTP_CONFIG_FILE, value: /etc/kaasd/http/web.yml}
            {{- end }}
            {{- if $clustered }}
            - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - {name: http, containerPort: 9404}
            {{- if $clustered }}
            - {name: cluster-peer, containerPort: 9095}
            {{- end }}
            {{- range $name, $listener := .Values.listeners }}
            - {name: {{ quote $name }}, containerPort: {{ .port }}}
            {{- end }}
          # /livez succeeds during recovery and cluster.join.delay, so no startup probe is needed.
          livenessProbe:
            {{- with .Values.livenessProbe }}
            {{- include "kaasd.customProbe" (list $ .) | nindent 12 }}
            {{- else }}
            httpGet: {path: /livez, port: http, scheme: {{ .Values.http.scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
            {{- end }}
          readinessProbe:
            {{- with .Values.readinessProbe }}
            {{- include "kaasd.customProbe" (list $ .) | nindent 12 }}
            {{- else }}
            httpGet: {path: /readyz, port: http, scheme: {{ .Values.http.scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            {{- end }}
          resources:
            {{- include "kaasd.resources" . | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kaasd}
            {{- range $name, $source := $volumes }}
            - {name: {{ $name }}, mountPath: /etc/kaasd/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $name, $source := $volumes }}
        - name: {{ $name }}
          {{- toYaml $source | nindent 10 }}
        {{- end }}
        {{- if not $persistent }}
        {{- with and $clustered .Values.cluster.cacheVolume }}
        - name: data
          {{- toYaml . | nindent 10 }}
        {{- else }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $persistent }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
  {{- end }}
