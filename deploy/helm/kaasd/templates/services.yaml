{{- $shared := dict }}
{{- range $name, $listener := .Values.listeners }}
{{- if not .service }}{{ $_ := set $shared $name . }}{{ end }}
{{- end }}
{{- if $shared }}
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kaasd.selector" . | nindent 4 }}
  ports:
    {{- range $name, $listener := $shared }}
    - name: {{ quote $name }}
      port: {{ .port }}
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
{{- end }}
{{- range $name, $listener := .Values.listeners }}
{{- if .service }}
{{ include "kaasd.listenerService" (list $ $name "") }}
{{- if include "kaasd.clustered" $ }}
{{- range until (int $.Values.cluster.replicas) }}
{{ include "kaasd.listenerService" (list $ $name (toString .)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $ports := include "kaasd.brokerPorts" . | fromYaml }}
{{- if and $ports (.Values.cluster).fixedAddresses }}
{{- range until (int .Values.cluster.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list $ (print "-" .)) | nindent 2 }}
spec:
  # A broker leads partitions before it is ready, and while it stops.
  publishNotReadyAddresses: true
  selector:
    {{- include "kaasd.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "kaasd.name" $ }}-{{ . }}
  ports:
    {{- range $name, $port := $ports }}
    - {name: {{ quote $name }}, port: {{ $port }}}
    {{- end }}
{{- end }}
{{- end }}
---
# Only this Service has the HTTP port, so that a load balancer does not expose it.
apiVersion: v1
kind: Service
metadata:
  {{- include "kaasd.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kaasd.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 9404}
